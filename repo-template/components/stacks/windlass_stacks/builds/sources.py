"""Puts the sources of a build into a folder, from the release or from Git."""

import base64
import io
import shutil
from pathlib import Path
from urllib.parse import urlsplit

from ..errors import RetryLater, StepError
from ..rendered import PinnedCommit, Recipe
from . import stored
from .work import CommandError, Report, install, quietly, run

TOKEN, KEY = "GIT_AUTH_TOKEN", "GIT_SSH_KEY"


def provide(recipe: Recipe, work: Path, secrets: Path, report: Report) -> tuple[Path, Path]:
    """Returns the context and the Dockerfile."""
    root, dockerfile = work.resolve() / "context", work / "Dockerfile"
    root.mkdir()
    dockerfile.write_text("\n".join(recipe.instructions) + "\n", encoding="utf-8")
    if not recipe.git:
        _unpack(recipe, root)
        (work / "Dockerfile.dockerignore").write_text("# Windlass has left out the excluded files.\n")
        return root, dockerfile
    if recipe.git.url.startswith(stored.SCHEME):
        stored.check_out(recipe.git.url.removeprefix(stored.SCHEME), root, report)
    else:
        _check_out(recipe.git, root, _git_environment(recipe, recipe.git, secrets), report)
    context = _existing(root, root / recipe.git.folder)
    return context, dockerfile if recipe.instructions else _existing(root, context / recipe.dockerfile)


def _unpack(recipe: Recipe, root: Path) -> None:
    data = io.BytesIO(base64.b64decode(recipe.data))
    for entry in recipe.files:
        mode, _digest, size, name = entry.split(" ", 3)
        path = (root / name).resolve()
        if not path.is_relative_to(root):
            raise StepError(f"{name} is outside of the context")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data.read(int(size)))
        path.chmod(int(mode, 8))
    # The image keeps these modes, and its user may not be root.
    for folder in root.glob("**/"):
        folder.chmod(0o755)


def _existing(root: Path, path: Path) -> Path:
    """A link in the repository must not lead to the node's own files."""
    if not path.exists() or not path.resolve().is_relative_to(root):
        raise StepError(f"the commit has no {str(path).removeprefix(f'{root}/')}")
    return path


def _git_environment(recipe: Recipe, source: PinnedCommit, secrets: Path) -> dict[str, str]:
    # The commit's id proves the content, so an unknown host key is harmless.
    ssh = "ssh -F none -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o ServerAliveInterval=30"
    settings = {"http.lowSpeedLimit": "1", "http.lowSpeedTime": "300", "pack.threads": "1"}
    settings["core.sshCommand"] = f"{ssh} -o LogLevel=ERROR -o IdentityFile={secrets / KEY if KEY in recipe.secrets else 'none'}"
    url = urlsplit(source.url)
    if (token := recipe.secrets.get(TOKEN)) and url.scheme.startswith("http"):
        login = base64.b64encode(f"{url.username or 'x-access-token'}:{token.strip()}".encode()).decode()
        # Submodules on other hosts do not get it.
        settings[f"http.{url.scheme}://{url.netloc.rpartition('@')[2]}/.extraHeader"] = f"Authorization: Basic {login}"
    environment = {"GIT_TERMINAL_PROMPT": "0", "GIT_CONFIG_GLOBAL": "/dev/null", "GIT_CONFIG_COUNT": str(len(settings))}
    for index, (key, value) in enumerate(settings.items()):
        environment |= {f"GIT_CONFIG_KEY_{index}": key, f"GIT_CONFIG_VALUE_{index}": value}
    return environment


def _check_out(source: PinnedCommit, root: Path, environment: dict[str, str], report: Report) -> None:
    def git(*words: str) -> None:
        run(["nice", "git", "-C", str(root), *words], quietly(report), environment)

    if not shutil.which("git"):
        install("git ca-certificates", report)
    url, commit = source.url, source.commit
    report(f"fetching {url}")
    git("init", "--quiet", f"--object-format={'sha1' if len(commit) == 40 else 'sha256'}")
    git("remote", "add", "origin", url)
    try:
        try:
            git("fetch", "--progress", "--depth=1", "origin", commit)
        except CommandError:
            # Some servers hand out only branches and tags.
            git("fetch", "--progress", "--tags", "origin")
        git("checkout", "--quiet", commit, "--")
        git("submodule", "update", "--init", "--recursive", "--progress")
    except CommandError as error:
        reason = next((line for line in error.output if line.startswith("fatal: ")), str(error))
        advice = f"push it; a private repository needs the build secret {TOKEN} or {KEY}"
        raise RetryLater(f"the commit {commit[:12]} cannot be fetched from {url} ({advice}): {reason}", error.output) from error
    shutil.rmtree(root / ".git")
