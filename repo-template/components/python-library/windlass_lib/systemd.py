"""Transient units."""

from .process import attempt, require


def stop(*units: str) -> None:
    """Stops those of the units that exist."""
    attempt("systemctl", "stop", *units)


def schedule(unit: str, delay: str, *command: str) -> None:
    """Runs the command as root after `delay` seconds, and then every minute until it succeeds."""
    timer = ["--quiet", "--collect", f"--unit={unit}", f"--on-active={delay}", "--timer-property=AccuracySec=1s"]
    service = ["--uid=root", "--property=Restart=on-failure", "--property=RestartSec=1min"]
    require("systemd-run", *timer, *service, *command, problem=f"cannot start {unit}.timer")


def unschedule(unit: str) -> None:
    stop(f"{unit}.timer", f"{unit}.service")
