"""Decides the order in which a stack starts on restored data. No I/O: `restored` starts it."""

from ..definitions import Service, Stack


def _is_backing(service: Service) -> bool:
    """A job may use a database or another ready-made service without `depends_on`."""
    return not service.is_late and (bool(service.engine) or (service.kind == "internal" and not service.is_main))


def start_order(stack: Stack) -> list[Service]:
    """The jobs come before the application's own code, which must not meet the restored schema."""
    by_name = {service.name: service for service in stack.services}
    ordered: dict[str, Service] = {}

    def add(service: Service) -> None:
        if service.name not in ordered:
            for name in service.needs:
                add(by_name[name])
            ordered[service.name] = service

    early_jobs = [service for service in stack.services if service.kind == "job" and not service.is_late]
    for service in (*filter(_is_backing, stack.services), *early_jobs, *stack.services):
        add(service)
    return list(ordered.values())


def is_awaited(service: Service, stack: Stack) -> bool:
    """Whether the next one starts only once this is healthy. The restore's last step judges the published services."""
    is_needed = any(service.name in other.needs for other in stack.services)
    return service.kind == "internal" or (service.kind == "published" and (is_needed or bool(service.engine)))
