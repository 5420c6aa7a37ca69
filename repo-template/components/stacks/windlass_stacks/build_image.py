"""Builds an image on this node, with BuildKit."""

import base64
import json
import subprocess
from contextlib import suppress
from pathlib import Path

from . import build_plan, build_sources, docker
from .build_limits import Limits
from .build_work import IN_MEMORY, ON_DISK, CommandError, Report, install, require_disk, run, workspace
from .definitions import node
from .docker import Json
from .errors import StepError

HUB = {"docker.io", "index.docker.io", "registry-1.docker.io"}


def build(recipe: Json, report: Report) -> None:
    """`recipe` has all that is needed, because this node's turn may come later."""
    with workspace(ON_DISK / "build", report) as work, workspace(IN_MEMORY / "build", report) as private:
        # Another node may have asked for it first.
        if docker.inspect(f"/images/{recipe['image']}/json"):
            return
        environment = {"DOCKER_BUILDKIT": "1", "DOCKER_CONFIG": str(private), "BUILDX_GIT_INFO": "0"}
        if subprocess.run(["env", "DOCKER_BUILDKIT=1", "docker", "build", "--help"], capture_output=True, check=False).returncode:
            install("docker-buildx", report)
        secrets = _write_credentials(recipe, private)
        try:
            context, dockerfile = build_sources.provide(recipe, work, secrets, report)
            _run([*build_plan.options(recipe, str(secrets)), f"--file={dockerfile}", str(context)], environment, report)
        finally:
            _trim_cache()


def _write_credentials(recipe: Json, private: Path) -> Path:
    logins = {}
    for address, user, password in recipe["logins"]:
        login = base64.b64encode(f"{user}:{password}".removesuffix("\n").encode()).decode()
        logins["https://index.docker.io/v1/" if address in HUB else address] = {"auth": login}
    (private / "config.json").write_text(json.dumps({"auths": logins}))
    secrets = private / "secrets"
    secrets.mkdir()
    for name, value in recipe["secrets"].items():
        (secrets / name).touch(0o600)
        # OpenSSH refuses a key without its last line break.
        (secrets / name).write_text(value.strip() + "\n" if name == build_sources.KEY else value, encoding="utf-8")
    return secrets


def _run(arguments: list[str], environment: dict[str, str], report: Report) -> None:
    limits, shown = Limits(), set()

    def watch(line: str) -> None:
        if not line:
            limits.enforce()
            report("")
        elif (found := build_plan.INSTRUCTION.match(line)) and line not in shown:
            shown.add(line)
            report(found[1])

    try:
        run(["docker", "build", *arguments], watch, environment)
    except CommandError as error:
        cause, _ = build_plan.failed_step(error.output)
        if cause.endswith(": 137"):
            cause = f"a step was killed, probably because it needs more than {limits}"
        raise StepError(cause, error.output) from error


def _trim_cache() -> None:
    kept = node()["vars"]["build_cache"]
    try:
        require_disk()
    except StepError:
        kept = 0
    # Docker 28 renamed the parameter.
    with suppress(StepError, OSError):
        docker.request("POST", "/build/prune", {"keep-storage": kept, "reserved-space": kept}, timeout=60).read()
