"""Finds the shell in a component's YAML and templates, and marks each piece of it with its place in the source."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml

# Every other key of component.yaml counts as shell, so that a new one cannot be forgotten.
NOT_SHELL = re.compile(
    "name|description|on|after|precedes|wants|vars|var_types|definition_vars|carries|fallback|packages|secrets|units|offers"
    "|files|each|when|label|timeout|finding|fail_on|given|alone|once|always|reload|restart|start|stop"
    "|http|tls|tcp|closed|dns|from|hold|deadline|scope|application|value|unit|impact|alert|link"
    "|address|settle|reapply|parallel|args|confirm|terminal|on_each|turn|at|late"
)
# Nodes run commands with `sh -eu`, and sh is dash on Debian and Ubuntu.
DASH = "#!/bin/dash\n"
STRICT = DASH + "set -eu\n"
TOKEN = re.compile(r"(?s:\{%.*?%\}|\{#.*?#\}|\{\{.*?\}\})|(?P<literal>\S.*?(?=\{[{%#]|$))", re.MULTILINE)
MARK = re.compile("⟦(.*?)⟧")


class Text(str):
    """A string that knows the file and line where it begins."""

    file: Path
    line: int


def located(value: str, file: Path, line: int = 1) -> Text:
    text = Text(value)
    text.file, text.line = file, line
    return text


@dataclass
class Script:
    text: Text
    # The map around it, with `each` and `when`.
    entry: dict[str, Any] = field(default_factory=dict)
    # Tells shellcheck how it is run.
    header: str = DASH


def load(file: Path) -> Any:
    def convert(node: yaml.Node) -> Any:
        if isinstance(node, yaml.ScalarNode):
            return located(node.value, file, node.start_mark.line + (2 if node.style in ("|", ">") else 1))
        if isinstance(node, yaml.SequenceNode):
            return [convert(item) for item in node.value]
        return {key.value: convert(value) for key, value in node.value}

    root = yaml.compose(file.read_text(), yaml.CBaseLoader)
    return convert(root) if root else {}


def scripts(folder: Path) -> list[Script]:
    definition = load(folder / "component.yaml")
    # Here `when` lists paths, and is no condition.
    for action in definition.get("apply", []) + definition.get("takeover", []):
        action.pop("when", None)
    definition["tasks"] = list(definition.get("tasks", {}).values())
    # Such as the checks that Icinga's agent runs.
    offers = [offer for listed in definition.get("offers", {}).values() for offer in listed]
    offered = [Script(offer[key], offer, STRICT) for offer in offers for key in ("command", "run") if key in offer]
    return [*commands(definition, STRICT), *offered, *files(folder, definition.get("files", []))]


def commands(entry: dict[str, Any], header: str) -> Iterator[Script]:
    header += "".join(f'export {argument}="$1"\n' for argument in entry.get("args", []))
    for key, value in entry.items():
        if NOT_SHELL.fullmatch(key):
            continue
        for item in value if isinstance(value, list) else [value]:
            if isinstance(item, dict):
                yield from commands(item, header)
            else:
                yield Script(item, entry, header)


def files(folder: Path, entries: list[dict[str, Any]]) -> Iterator[Script]:
    everything = "\n".join(file.read_text() for file in folder.iterdir() if file.is_file())
    sourced = re.findall(r"(?:^|\s)(?:\.|source) \S*/([\w.-]+)", everything)
    for entry in entries:
        if entry.get("source", "").endswith("/"):
            continue  # `make lint` checks the files of a folder.
        name = entry.get("template") or entry.get("source")
        text = located((folder / name).read_text(), folder / name) if name else entry.get("content", "")
        for command in re.finditer(r"^Exec\w+=.*?\b(bash|sh) -\w*c (['\"])(.*)\2", text, re.MULTILINE):
            line = text.line + text.count("\n", 0, command.start())
            header = "#!/bin/bash\n" if command[1] == "bash" else DASH
            yield Script(located(command[3].replace("$$", "$"), text.file, line), entry, header)
        if "source" in entry:
            continue  # `make lint` checks plain scripts.
        if shebang := re.search(r"#!/.*\b(ba|da)?sh\b.*\n", text):
            yield Script(text, entry, shebang[0])
        elif Path(entry["path"]).name in sourced:
            yield Script(text, entry, DASH + "# shellcheck disable=SC2034 # read by the script that sources it\n")
        elif entry["path"].endswith(".sh") or text and text.file.name.endswith(".sh.tera"):
            yield Script(text, entry)


def marked(text: Text) -> str:
    """Inlines includes, and puts `⟦FILE:LINE:OFFSET⟧` before each piece of literal text.

    A mark stands directly before a visible character, so it does not change what `{%-` and `-%}` trim.
    """

    def mark(token: re.Match[str]) -> str:
        if include := re.fullmatch(r'\{%(-?)\s*include "(.+)"\s*(-?)%\}', token[0]):
            file = text.file.parent / include[2]
            return f"{{%{include[1]} if true %}}{marked(located(file.read_text(), file))}{{% endif {include[3]}%}}"
        line = text.line + text.count("\n", 0, token.start())
        return f"⟦{text.file}:{line}:{token.start()}⟧{token[0]}" if token["literal"] else token[0]

    return TOKEN.sub(mark, text)
