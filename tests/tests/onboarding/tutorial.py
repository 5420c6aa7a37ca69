"""tutorial.py RESULTS STEP: follows docs/guide.md and some task pages in the owner's shell.

The step `begin` prints the other steps. The caller carries out `power-off`.
`compare` needs no lab, so an edited page can be compared with the last transcript in RESULTS.
"""

import calendar
import json
import os
import re
import subprocess
import sys
import time
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[3]
PAGES = {name: (PROJECT / f"docs/{name}.md").read_text() for name in ["guide", "certificates", "backups", "restore", "secrets"]}
SECTIONS = {
    f"{name}-{number}": section
    for name, page in PAGES.items()
    for number, section in enumerate(page.split("\n## "))
    if "```console" in section
}
GUIDE = [name for name in SECTIONS if name.startswith("guide")]
TASKS = [name for name in SECTIONS if name not in GUIDE]
# The guide's last two sections enable failover and lose a node.
STEPS = [*GUIDE[:-2], *TASKS, "screenshot", "clean", GUIDE[-2], "power-off", GUIDE[-1], "compare"]
# A command with this comment is repeated until it prints what the page shows.
LATER = "# after "
PATIENCE_SECONDS = 240
MOST_FILES = 40
LIVE_LOG = "terminal.log"
# Dates, times, digests, durations and sizes differ from run to run, and a scheduled backup adds files and snapshots.
VARYING = re.compile(
    r"\d{4}-\d\d-\d\d|((Mon|Tue|Wed|Thu|Fri|Sat|Sun) )?\d\d:\d\d(:\d\d)?"
    r"|\b[0-9a-f]{7,}\b|\b[\d.]+ ?(s|min|days|files|snapshots|[kKM]i?B)\b"
    rf"|\b\d\d? ({'|'.join(calendar.month_name[1:])})"
)


def commands(page: str) -> list[tuple[str, list[str]]]:
    """Each command of the `console` blocks, with the output that the page shows."""
    found = []
    for block in re.findall(r"^```console\n(.*?)^```", page, re.MULTILINE | re.DOTALL):
        for entry in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:]:
            command, *output = entry.splitlines()
            found.append((command, output))
    return found


def with_example_addresses(text: str) -> str:
    for example, real in re.findall(r"Host (\S+)\nHostName (\S+)", (Path.home() / ".ssh/config").read_text()):
        text = text.replace(real, example)
    return text


def in_terminal(command: str, transcript: Path) -> subprocess.CompletedProcess[str]:
    """Answers a prompt with yes."""
    terminal = ["script", "--quiet", "--return", "--echo=never", "--flush", "--append", str(transcript.with_name(LIVE_LOG))]
    return subprocess.run(
        ["timeout", "--foreground", "30m", *terminal, "--command", command],
        input="y\n",
        stdout=subprocess.PIPE,
        text=True,
        env=os.environ | {"TERM": "dumb", "NO_COLOR": "1", "CURL_CA_BUNDLE": str(Path.home() / "roots.pem")},
        check=False,
    )


def type_command(command: str, shown: list[str], transcript: Path) -> None:
    """A failure is left for `compare` to report."""
    began = time.monotonic()
    ended = in_terminal(command, transcript)
    while LATER in command and missing_lines(shown, ended.stdout) and time.monotonic() < began + PATIENCE_SECONDS:
        time.sleep(5)
        ended = in_terminal(command, transcript)
    subprocess.run(os.environ["ENTER_RECORDS"].split(), input=ended.stdout, text=True, check=True)
    print(f"$ {command}\n{ended.stdout}", flush=True)
    seconds = round(time.monotonic() - began)
    output = with_example_addresses(ended.stdout).replace("[y/N] ", "[y/N] y\n")
    entry = {"command": command, "status": ended.returncode, "seconds": seconds, "output": output}
    with transcript.open("a") as file:
        print(json.dumps(entry), file=file)
    if command.startswith("cd "):
        os.chdir(command.removeprefix("cd "))
        with (Path.home() / ".profile").open("a") as profile:
            print(command, file=profile)


def normalised(line: str) -> str:
    return " ".join(VARYING.sub("#", line).split())


def missing_lines(shown: list[str], output: str) -> list[str]:
    """A page may omit lines, and write … for part of a line, but must keep their order."""
    remaining = [normalised(line) for line in output.splitlines()]
    missing = []
    for line in shown:
        if not line.strip("… "):
            continue
        pattern = ".*".join(map(re.escape, normalised(line).split("…")))
        if matches := [index for index, printed in enumerate(remaining) if re.fullmatch(pattern, printed)]:
            remaining = remaining[matches[0] + 1 :]
        else:
            missing.append(line)
    return missing


def compare(transcript: Path) -> None:
    entries = [json.loads(line) for line in transcript.read_text().splitlines()]
    typed = [(name, command, shown) for name in STEPS for command, shown in commands(SECTIONS.get(name, ""))]
    problems = []
    if [command for _, command, _ in typed] != [entry["command"] for entry in entries]:
        problems.append("the pages' commands are not those of the transcript")
    for (name, command, shown), entry in zip(typed, entries, strict=False):
        # `status` reports an open alert with its exit status.
        if bool(entry["status"]) != (name == GUIDE[-1] and command.startswith("windlass status")):
            problems.append(f"{name}: `{entry['command']}` exited with {entry['status']}")
        problems += [f"{name}: `{command}` did not print: {line}" for line in missing_lines(shown, entry["output"])]
    for command, shown in commands((PROJECT / "README.md").read_text()):
        runs = [missing_lines(shown, entry["output"]) for entry in entries if entry["command"] == command]
        problems += [f"README: `{command}` did not print: {line}" for line in min(runs, key=len, default=shown)]
    sys.exit("\n".join(problems) or None)


def screenshot(picture: Path) -> None:
    """The source of images/web-ui.png."""
    url = "http://127.0.0.1:8320/"
    with subprocess.Popen(["timeout", "120", "windlass", "worker", "ui"], stdout=subprocess.DEVNULL) as tunnel:
        try:
            subprocess.run(["curl", "-fsSo/dev/null", "--retry", "6", "--retry-all-errors", url], check=True)
            browser = ["chromium-headless-shell", "--no-sandbox", "--hide-scrollbars", "--window-size=1100,1000"]
            subprocess.run([*browser, "--timeout=10000", f"--screenshot={picture}", url], check=True, timeout=90)
        finally:
            tunnel.terminate()


def main(results: Path, step: str) -> None:
    transcript = results / "transcript.jsonl"
    if step == "begin":
        results.mkdir(parents=True, exist_ok=True)
        transcript.write_text("")
        (results / LIVE_LOG).write_text("")
        subprocess.run(["bash", Path(__file__).with_suffix(".sh")], check=True)
        print(*STEPS)
    elif step == "clean":
        subprocess.run(["git", "stash", "--include-untracked"], check=True)
        files = subprocess.check_output(["git", "ls-files", ".", ":!stacks/shop/app"], text=True)
        assert len(files.splitlines()) <= MOST_FILES, files
    elif step == "screenshot":
        screenshot(results / "web-ui.png")
    elif step == "compare":
        compare(transcript)
    else:
        for command, shown in commands(SECTIONS[step]):
            type_command(command, shown, transcript)


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2])
