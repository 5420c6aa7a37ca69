"""tutorial.py RESULTS STEP: follows docs/guide.md in the owner's shell.

The steps are `begin`, which prints the sections' numbers, each of these numbers, `screenshot` and `compare`.
`compare` needs no lab, so an edited page can be compared with the last transcript in RESULTS.
"""

import json
import os
import re
import subprocess
import sys
import time
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[3]
GUIDE = (PROJECT / "docs/guide.md").read_text()
SECTIONS = GUIDE.split("\n## ")
# Dates, times, digests, durations and sizes differ from run to run.
VARYING = re.compile(r"\d{4}-\d\d-\d\d|\d\d:\d\d(:\d\d)?|\b[0-9a-f]{7,}\b|\b[\d.]+ ?(s|min|[kKM]i?B)\b")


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


def type_command(command: str, transcript: Path) -> None:
    """Runs it in a terminal, and answers a prompt with yes."""
    began = time.monotonic()
    ended = subprocess.run(
        ["script", "--quiet", "--return", "--echo=never", "--command", command, "/dev/null"],
        input="y\n",
        stdout=subprocess.PIPE,
        text=True,
        env=os.environ | {"TERM": "dumb", "NO_COLOR": "1", "CURL_CA_BUNDLE": str(Path.home() / "roots.pem")},
        check=False,
    )
    print(f"$ {command}\n{ended.stdout}", flush=True)
    seconds = round(time.monotonic() - began)
    entry = {"command": command, "seconds": seconds, "output": with_example_addresses(ended.stdout)}
    with transcript.open("a") as file:
        print(json.dumps(entry), file=file)
    ended.check_returncode()
    if command.startswith("cd "):
        os.chdir(command.removeprefix("cd "))
        with (Path.home() / ".profile").open("a") as profile:
            print(command, file=profile)


def normalised(line: str) -> str:
    return " ".join(VARYING.sub("#", line).split())


def missing_line(shown: list[str], output: str) -> str | None:
    """A page may omit lines, and write … for part of a line, but must keep their order."""
    remaining = map(normalised, output.splitlines())
    for line in shown:
        pattern = ".*".join(map(re.escape, normalised(line).split("…")))
        if line.strip("… ") and not any(re.fullmatch(pattern, printed) for printed in remaining):
            return line
    return None


def compare(transcript: Path) -> None:
    entries = [json.loads(line) for line in transcript.read_text().splitlines()]
    problems = []
    for (command, shown), entry in zip(commands(GUIDE), entries, strict=True):
        if command != entry["command"]:
            problems.append(f"guide: `{command}` was not run")
        elif line := missing_line(shown, entry["output"]):
            problems.append(f"guide: `{command}` did not print: {line}")
    for command, shown in commands((PROJECT / "README.md").read_text()):
        if all(missing_line(shown, entry["output"]) for entry in entries if entry["command"] == command):
            problems.append(f"README: no `{command}` of the guide printed its lines")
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
        (Path.home() / ".gitconfig").write_text("[user]\nname = Owner\nemail = owner@example.org\n")
        print(*range(len(SECTIONS)))
    elif step == "screenshot":
        screenshot(results / "web-ui.png")
    elif step == "compare":
        compare(transcript)
    else:
        for command, _ in commands(SECTIONS[int(step)]):
            type_command(command, transcript)


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2])
