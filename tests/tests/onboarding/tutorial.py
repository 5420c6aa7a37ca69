"""tutorial.py RESULTS STEP: follows docs/guide.md and some task pages in the owner's shell.

A step is a command of a page, such as `guide-8.2`, or a function of tutorial.sh. It ends the run only if the later
steps need it. `compare` reports all other failures, and needs no lab. `from STEP` lists the steps from there on,
and `cluster` those that build the cluster.
"""

import json
import os
import re
import select
import shlex
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import asdict
from pathlib import Path

from tutorial_pages import Command, Outcome, commands, missing_lines, page, problems, readme_problems

SCRIPT = Path(__file__).with_suffix(".sh")
# A page's name stands for all its commands, and `guide-N` for those of a section.
STORY = """
    begin guide-1 soak_briefly guide-2 guide-3 guide-4 rewrite_keys guide-5 guide-6 add_archive guide-7 backups restore
    fill_archive start_ordering guide-8 containers_reach_the_sites certificates secrets screenshot clean
    forget_alerts interrupt takes_orders guide-9 rewrite_keys is_healthy had_no_alert has_no_warnings undoes_a_typo has_every_order
    lead_on_vps1 has_enough_memory power_off_primary leaves_dns takes_orders_again
    guide-10 has_traffic_history release_shop guide-11.1 add_album guide-11.2 guide-11.3 serves_both had_one_alert has_every_order
    guide-12.1 reinstall limit_memory guide-12.2
    power_off_primary leaves_dns takes_orders_again had_one_alert_of_it
    stop_ordering has_every_order has_archive serves_both runs_a_worker has_enough_memory compare
"""
# The steps that the tutorial's cluster cannot do without.
CLUSTER = "begin guide-1 soak_briefly guide-2 guide-3 guide-4 guide-5 guide-8 guide-9"
ESSENTIAL = {"begin", "soak_briefly", "add_archive", "start_ordering", "lead_on_vps1", "power_off_primary", "update"}
COMMANDS = {
    command.step: command
    for name in ["guide", "certificates", "backups", "restore", "secrets"]
    for command in commands(name, page(name))
}
PATIENCE_SECONDS = 400
# How long a command is repeated for its other lines, once it has printed the first.
GRACE_SECONDS = 45
PROMPT = b"[y/N] "
# Git's progress.
OVERWRITTEN = re.compile(rb"[^\r\n]*\r(?![\r\n])")
CTRL_C = b"\x03"


def expand(story: str) -> list[str]:
    """A function's later calls get a number, so that every step has its own name."""
    found: list[str] = []
    for word in story.split():
        calls = sum(step.partition(".")[0] == word for step in found)
        typed = [step for step in COMMANDS if re.match(rf"{re.escape(word)}([-.]|$)", step)]
        found += typed or [f"{word}.{calls + 1}" if calls else word]
    return found


def steps() -> list[str]:
    found = expand(STORY)
    if untyped := COMMANDS.keys() - found:
        sys.exit(f"STORY lacks {', '.join(sorted(untyped))}")
    return found


class Run:
    def __init__(self, results: Path) -> None:
        self.results = results
        self.transcript = results / "transcript.jsonl"

    def log(self, text: str, *names: str) -> None:
        for name in ["terminal.log", *names]:
            with (self.results / name).open("a") as file:
                file.writelines(f"{time.strftime('%T')}  {line}\n" for line in text.splitlines())

    def outcomes(self) -> dict[str, Outcome]:
        """A repeated step counts with its last outcome."""
        entries = (Outcome(**json.loads(line)) for line in self.transcript.read_text().splitlines())
        return {entry.step: entry for entry in entries}

    def follow(self, words: list[str], is_to_interrupt: Callable[[], bool] | None = None) -> tuple[int, str]:
        """Logs the output as it comes, and answers each prompt with yes."""
        environment = os.environ | {"TERM": "dumb", "NO_COLOR": "1", "CURL_CA_BUNDLE": str(Path.home() / "roots.pem")}
        limited = ["timeout", "--foreground", "45m", *words]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        output, logged = b"", 0
        with subprocess.Popen(limited, env=environment, bufsize=0, **pipes) as child:
            while True:
                if select.select([child.stdout], [], [], 1)[0]:
                    if not (chunk := child.stdout.read(65536)):
                        break
                    output += chunk
                    if output.endswith(PROMPT):
                        child.stdin.write(b"y\n")
                        output += b"y\n"
                    end = output.rfind(b"\n") + 1
                    self.log(OVERWRITTEN.sub(b"", output[logged:end]).decode(errors="replace"))
                    logged = end
                if is_to_interrupt and is_to_interrupt():
                    child.stdin.write(CTRL_C)
                    is_to_interrupt = None
            child.wait()
        return child.returncode, output.decode(errors="replace").replace("\r\n", "\n")

    def in_terminal(self, line: str, is_to_interrupt: Callable[[], bool] | None = None) -> tuple[int, str]:
        return self.follow(["script", "--quiet", "--return", "--echo=never", "--command", line, "/dev/null"], is_to_interrupt)

    def type(self, command: Command) -> tuple[int, str]:
        if command.line.startswith("cd "):
            return remember(command.line)
        if name := re.match(r"(\w+)=", command.line):
            value = subprocess.check_output(f'{command.line}; printf %s "${name[1]}"', shell=True, text=True)
            return remember(f"export {name[1]}={shlex.quote(value)}")
        deadline = time.monotonic() + PATIENCE_SECONDS
        status, output = self.in_terminal(command.line)
        while command.is_repeated and missing_lines(command.shown, output) and time.monotonic() < deadline:
            if not missing_lines(command.shown[:1], output):
                deadline = min(deadline, time.monotonic() + GRACE_SECONDS)
            time.sleep(8)
            status, output = self.in_terminal(command.line)
        subprocess.run(os.environ["ENTER_RECORDS"].split(), input=output, text=True, check=True)
        return status, output

    def interrupt(self) -> tuple[int, str]:
        """Presses Ctrl-C at the worst moment: the uploads are shared in Git, but not copied."""

        def is_committed() -> bool:
            return "Share the uploads" in subprocess.check_output(["git", "log", "-3", "--format=%s"], text=True)

        status, output = self.in_terminal("exec windlass failover enable", is_committed)
        return int(status == 0 or not is_committed()), output

    def carry_out(self, step: str) -> None:
        command, function, began = COMMANDS.get(step), step.partition(".")[0], time.monotonic()
        self.log(f"== {step}" + (f": $ {command.line}" if command else ""), "steps.log")
        if command:
            status, output = self.type(command)
        elif step == "interrupt":
            status, output = self.interrupt()
        else:
            status, output = self.follow(["bash", str(SCRIPT), function, str(self.results)])
        outcome = Outcome(step, status, round(time.monotonic() - began), with_example_addresses(output))
        with self.transcript.open("a") as file:
            print(json.dumps(asdict(outcome)), file=file)
        found = problems(command, outcome)
        self.log("\n".join([*(f"   PROBLEM {it}" for it in found), f"   took {outcome.seconds} s"]), "steps.log")
        print(f"{outcome.output}took {outcome.seconds} s")
        if command.is_fatal(outcome) if command else status and function in ESSENTIAL:
            sys.exit("\n".join([*self.problems(), f"The later steps need {step}."]))

    def problems(self) -> list[str]:
        return [it for step, outcome in self.outcomes().items() for it in problems(COMMANDS.get(step), outcome)]

    def compare(self) -> None:
        outcomes = self.outcomes()
        found = [f"{step} did not run" for step in steps()[:-1] if step not in outcomes]
        found += self.problems() + readme_problems([(COMMANDS[step], it) for step, it in outcomes.items() if step in COMMANDS])
        total = sum(outcome.seconds for outcome in outcomes.values())
        self.log("\n".join([f"== compare: {len(found)} problems; all steps took {total} s", *found]), "steps.log")
        sys.exit("\n".join(found) or None)


def remember(line: str) -> tuple[int, str]:
    """Each step has a new shell."""
    with (Path.home() / ".profile").open("a") as profile:
        print(line, file=profile)
    return 0, ""


def with_example_addresses(text: str) -> str:
    for example, real in re.findall(r"Host (\S+)\nHostName (\S+)", (Path.home() / ".ssh/config").read_text()):
        text = text.replace(real, example)
    return text


def empty(results: Path) -> None:
    shutil.rmtree(results, ignore_errors=True)
    results.mkdir(parents=True)


def list_steps(results: Path, words: str) -> None:
    """`update,guide-9.1` runs the first step once, and continues from the second."""
    *extra, first = words.split(",")
    if first not in steps():
        sys.exit(f"there is no step {first}. There are: {' '.join(steps())}")
    if first == "begin":
        empty(results)
    print(*extra, *steps()[steps().index(first) :])


def main(results: Path, step: str, *arguments: str) -> None:
    if step == "from":
        list_steps(results, *arguments)
    elif step == "cluster":
        empty(results)
        print(*expand(CLUSTER))
    elif step == "compare":
        Run(results).compare()
    else:
        Run(results).carry_out(step)


if __name__ == "__main__":
    main(Path(sys.argv[1]), *sys.argv[2:])
