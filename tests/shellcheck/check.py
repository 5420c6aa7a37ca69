"""Renders the components' embedded shell with Windlass, and gives the result to shellcheck.

`windlass render` writes only files. So in a copy of the example `stack`, each script becomes a file of its component.
"""

import json
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import yaml
from embedded import MARK, Script, load, marked, scripts

HERE = Path(__file__).resolve().parent
EXAMPLE = HERE / "../../worker/catalog/examples/stack"
STARTER = HERE / "../../repo-template"
# It excludes the example's consul-dns, so it is rendered in the starter's cluster.
APART = "dns-failover"
END = "␄"


class Finding(NamedTuple):
    file: str
    line: int
    code: str
    message: str
    text: str

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: {self.code}: {self.message}\n    {self.text.strip()}"


def template(script: Script) -> str:
    """Renders the script once for each item of `each` for which `when` holds."""
    body = marked(script.text)
    if not re.search(r"\{[{%]", script.text):
        return f"{{% raw %}}{body}{{% endraw %}}{END}"
    body = f"{{% if {script.entry.get('when', 'true')} %}}{body}{END}{{% endif %}}"
    each = script.entry.get("each", [])
    for clause in reversed(each if isinstance(each, list) else [each]):
        name, items = clause.split(" in ", 1)
        listed = '[{"key": k, "value": v} for k, v in _items] if _items is map else _items'
        body = f"{{% set _items = ({items}) or [] %}}{{% for {name} in ({listed}) %}}{body}{{% endfor %}}"
    return body


def extend(file: Path, additions: Any) -> None:
    """Adds to a YAML file, and keeps its scalars as written: PyYAML would read `on` as `true`."""

    def merged(old: yaml.Node | None, new: yaml.Node) -> yaml.Node:
        if isinstance(old, yaml.SequenceNode):
            return yaml.SequenceNode(old.tag, old.value + new.value)
        if not isinstance(old, yaml.MappingNode):
            return new
        pairs = {key.value: (key, value) for key, value in old.value}
        for key, value in new.value:
            pairs[key.value] = key, merged(pairs.get(key.value, (key, None))[1], value)
        return yaml.MappingNode(old.tag, list(pairs.values()))

    old = yaml.compose(file.read_text(), yaml.CSafeLoader) if file.exists() else None
    new = yaml.compose(json.dumps(additions, ensure_ascii=False), yaml.CSafeLoader)
    assert new
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(yaml.serialize(merged(old, new), Dumper=yaml.CSafeDumper))


def write_cluster(cluster: Path, folders: list[Path]) -> list[Script]:
    """Script number N of the result renders to /etc/shell/N."""
    shutil.copytree(EXAMPLE, cluster, ignore=shutil.ignore_patterns("components"))
    for path, additions in yaml.safe_load((HERE / "cluster.yaml").read_text()).items():
        extend(cluster / path, additions)
    found: list[Script] = []
    roles: set[str] = set()
    for folder in folders:
        copy = cluster / "components" / folder.name
        while copy.exists():
            copy = copy.with_name(copy.name + "-2")
        shutil.copytree(folder, copy, ignore=shutil.ignore_patterns("tests"))
        files = []
        for script in scripts(folder):
            files.append({"path": f"/etc/shell/{len(found)}", "content": template(script)})
            found.append(script)
        extend(copy / "component.yaml", {"name": copy.name, "files": files})
        selector = load(folder / "component.yaml").get("on")
        if isinstance(selector, dict):
            roles.update([selector["role"]] if "role" in selector else selector.get("roles", []))
    # One node takes the roles that the example lacks, so that every component is rendered.
    taken = [load(node)["roles"] for node in cluster.glob("nodes/*.yaml")]
    extend(cluster / "nodes/vps1.yaml", {"roles": sorted(roles.difference(*taken, [APART]))})
    return found


def write_starter(cluster: Path, components: Path) -> None:
    """With that role on the DNS primary, and on edges without BIND."""
    shutil.copytree(STARTER, cluster, ignore=shutil.ignore_patterns("tests", "zones"))
    for name in (APART, "bind-primary"):
        shutil.copytree(components / name, cluster / "components" / name, dirs_exist_ok=True)
    for node in cluster.glob("nodes/*.yaml"):
        node.write_text(node.read_text().replace("dns-secondary", APART).replace("[dns-primary", f"[dns-primary, {APART}"))


def render(cluster: Path, out: Path) -> set[tuple[int, str]]:
    subprocess.run(["git", "init", "--quiet", cluster], check=True)
    result = subprocess.run([os.environ["WINDLASS_BIN"], "-C", cluster, "render", "--out", out], capture_output=True, text=True)
    if result.returncode:
        raise RuntimeError(result.stdout + result.stderr)
    return {(int(file.name), text) for file in out.glob("*/etc/shell/*") for text in file.read_text().split(END)[:-1]}


def place(mark: str) -> tuple[str, int]:
    file, line, _ = mark.rsplit(":", 2)
    return file, int(line)


def shellcheck(rendered: list[tuple[Script, str]], folder: Path) -> Iterator[Finding]:
    names = [str(number) for number in range(len(rendered))]
    for name, (script, text) in zip(names, rendered, strict=True):
        # The header has the shebang, and a second one would be an error.
        (folder / name).write_text(script.header + re.sub("^#!", "# ", MARK.sub("", text)))
    result = subprocess.run(["shellcheck", "--norc", "--format=json1", *names], cwd=folder, stdout=subprocess.PIPE)
    if result.returncode != 1:
        result.check_returncode()
    for comment in json.loads(result.stdout)["comments"]:
        script, text = rendered[int(comment["file"])]
        lines = (script.header + text).split("\n")[: comment["line"]]
        marks = MARK.findall(lines[-1])[:1] or MARK.findall("".join(lines))
        source = place(marks[-1]) if marks else (str(script.text.file), script.text.line)
        yield Finding(*source, f"SC{comment['code']}", comment["message"], MARK.sub("", lines[-1]))


def never_rendered(found: list[Script], rendered: set[tuple[int, str]]) -> Iterator[Finding]:
    message = "add a case that renders this to tests/shellcheck/cluster.yaml"
    numbers = {number for number, _ in rendered}
    marks = {mark for _, text in rendered for mark in MARK.findall(text)}
    for number, script in enumerate(found):
        if number not in numbers:
            yield Finding(str(script.text.file), script.text.line, "unrendered", message, "")
            continue
        for mark, piece in re.findall(MARK.pattern + r"([^⟦{\n]*)", marked(script.text)):
            if mark not in marks:
                yield Finding(*place(mark), "unrendered", message, piece)


def findings(folders: list[Path]) -> set[Finding]:
    with tempfile.TemporaryDirectory() as temporary:
        work = Path(temporary)
        found = write_cluster(work / "cluster", folders)
        rendered = render(work / "cluster", work / "out")
        if (work / "cluster/components" / APART).exists():
            write_starter(work / "starter", work / "cluster/components")
            rendered |= render(work / "starter", work / "apart")
        return {*shellcheck([(found[number], text) for number, text in rendered], work), *never_rendered(found, rendered)}
