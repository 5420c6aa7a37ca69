"""Reads the commands of the manual's pages, and compares their output with what the pages show."""

import calendar
import re
from dataclasses import dataclass
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[3]
# Dates, times, digests, durations and sizes differ from run to run. A scheduled backup adds files and snapshots, and
# may take PostgreSQL's base backup first.
VARYING = re.compile(
    r"(logs until|a base backup of) .* from vps\d.*"
    r"|\d{4}-\d\d-\d\d|((Mon|Tue|Wed|Thu|Fri|Sat|Sun) )?\d\d:\d\d(:\d\d)?"
    r"|\b[0-9a-f]{7,}\b|\b[\d.]+ ?(s|min|days|files?|snapshots?|secrets|([kKM]i?)?B)\b"
    rf"|\b\d\d? ({'|'.join(calendar.month_name[1:])})"
)
# They report a lost node with their exit status.
EXITS_WITH_1 = {("guide-10", "windlass status"), ("guide-12", "windlass backup now")}
ESSENTIAL = re.compile(r"windlass (init|app add|worker install|node|failover)|git .*(push|pull)")
ROLLED_OUT = "remote: Rolled out"
FAILED_ROLL = re.compile(r"Rolled back|Refused|Commit a fix")
# What a replacement must not report of its own unfinished steps.
UNFINISHED = re.compile(r"has no backup|check.* fails|Fix the cause|Alerts are open|warning\[")
LAST_LINES = 6


@dataclass(frozen=True)
class Outcome:
    step: str
    status: int
    seconds: int
    output: str


@dataclass(frozen=True)
class Command:
    # PAGE-SECTION.NUMBER
    step: str
    line: str
    shown: list[str]

    @property
    def is_repeated(self) -> bool:
        return "# after " in self.line

    @property
    def status(self) -> int:
        return int((self.step.partition(".")[0], self.line.partition("#")[0].strip()) in EXITS_WITH_1)

    def is_fatal(self, outcome: Outcome) -> bool:
        """`git push` succeeds whatever becomes of its roll."""
        must_roll = any(line.startswith(ROLLED_OUT) for line in self.shown)
        has_failed = outcome.status != self.status or must_roll and ROLLED_OUT not in outcome.output
        return has_failed and bool(ESSENTIAL.match(self.line))


def page(name: str) -> str:
    return (PROJECT / f"docs/{name}.md").read_text()


def commands(name: str, text: str) -> list[Command]:
    """Each command of the `console` blocks, with the output that the page shows."""
    found = []
    for number, section in enumerate(text.split("\n## ")):
        blocks = "".join(re.findall(r"^```console\n(.*?)^```", section, re.MULTILINE | re.DOTALL))
        for index, entry in enumerate(re.split(r"^\$ ", blocks, flags=re.MULTILINE)[1:], 1):
            line, *shown = entry.splitlines()
            found.append(Command(f"{name}-{number}.{index}", line, shown))
    return found


def normalised(line: str) -> str:
    return " ".join(VARYING.sub("#", line).split())


def missing_lines(shown: list[str], output: str) -> list[str]:
    """A page may omit lines, and write … for part of a line, but must keep their order."""
    remaining = [normalised(line) for line in output.splitlines()]
    missing = []
    for line in shown:
        if not line.strip("… "):
            continue
        pattern = ".*".join(re.escape(part.strip()) for part in normalised(line).split("…"))
        if matches := [index for index, printed in enumerate(remaining) if re.fullmatch(pattern, printed)]:
            remaining = remaining[matches[0] + 1 :]
        else:
            missing.append(line)
    return missing


def problems(command: Command | None, outcome: Outcome) -> list[str]:
    """`command` is None for a step that no page shows."""
    found = [f"did not print: {line}" for line in missing_lines(command.shown, outcome.output)] if command else []
    if outcome.status != (command.status if command else 0):
        found.append("\n    ".join([f"exited with {outcome.status}:", *outcome.output.splitlines()[-LAST_LINES:]]))
    if outcome.step == "interrupt" or command and command.line.startswith("windlass failover enable"):
        found += [f"had a failed roll: {line}" for line in outcome.output.splitlines() if FAILED_ROLL.search(line)]
    if command and command.line.startswith("windlass node replace"):
        found += [f"reported a fault: {line}" for line in outcome.output.splitlines() if UNFINISHED.search(line)]
    return [f"{outcome.step} {it}" for it in found]


def readme_problems(typed: list[tuple[Command, Outcome]]) -> list[str]:
    found = []
    for shown in commands("README", page("../README")):
        runs = [missing_lines(shown.shown, outcome.output) for command, outcome in typed if command.line == shown.line]
        found += [f"README: `{shown.line}` did not print: {line}" for line in min(runs, key=len, default=shown.shown)]
    return found
