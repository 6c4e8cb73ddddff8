"""Chooses among the services that run on this machine, for commands that have no URL.

Instances are interchangeable only if they have the same identity: a registry's topic, or a worker's group.id. The
choice does not depend on which of them run now, so a command never moves to another registry or Connect cluster because
the usual one has died or was stopped.
"""

from __future__ import annotations

from collections.abc import Sequence
from urllib.parse import urlsplit

from logctl.admin.command_nesting import run_command_of
from logctl.admin.contexts.contexts import routed_contexts
from logctl.admin.contexts.service_kinds import KINDS, AmbiguousService, LocalServiceDown
from logctl.admin.contexts.session import Session
from logctl.admin.plugins import ServiceKind, service_commands
from logctl.common.system import shell_words
from logctl.local.services import DEFAULT_IDENTITIES, LocalService, all_services, remembered_services


def local_urls(session: Session, kind: ServiceKind) -> list[str]:
    """Of the running instances, the oldest first; none if the cluster has no local service, or all were stopped.
    Raises AmbiguousService and LocalServiceDown."""
    described = [
        service
        for service in sorted(all_services(), key=lambda service: service.started_ms)
        if service.kind == kind.name and service.cluster_id is not None and service.state != "stopping"
    ]
    cluster_id = _cluster_id(session, kind, described) if described else None
    present = [service for service in described if service.cluster_id == cluster_id]
    if not present:
        return []
    instances = _chosen(kind, present, remembered_services(cluster_id))
    if urls := [service.url for service in instances if service.state == "running" and service.url]:
        return urls
    latest = instances[-1]
    message = f"the {kind.title} does not answer: the local service named {latest.name}"
    if latest.state == "died":
        raise LocalServiceDown(f"{message} has died", restart_hint(latest))
    if latest.state == "failed":
        raise LocalServiceDown(f"{message} has failed to start: {latest.problem}", latest.advice or "")
    hint = f"wait until the service has started, or read its log with `logctl service logs {latest.name}`"
    raise LocalServiceDown(f"{message} is starting", hint)


def _cluster_id(session: Session, kind: ServiceKind, services: Sequence[LocalService]) -> str | None:
    """A broker is asked only if need be. The address of a service that has died may now be another cluster's."""
    if session.expected_cluster_id is not None:
        return session.expected_cluster_id
    if addresses := set(map(str, session.connection_settings.addresses)):
        routed = routed_contexts() if session.context or any(service.context for service in services) else set()
        direct = (service for service in services if routed.isdisjoint((service.context, session.context)))
        running = (service for service in direct if service.state == "running")
        ids = {service.cluster_id for service in running if not addresses.isdisjoint(service.bootstrap.split(","))}
        cluster = session.cluster
        return cluster.cluster_id or (ids.pop() if len(ids) == 1 else cluster.refresh(session.deadline).cluster_id)
    if session.context is not None:
        return None
    if len({service.cluster_id for service in services}) > 1:
        choices = ", ".join(f"{service.name} of {service.bootstrap} ({service.state})" for service in services)
        raise AmbiguousService(
            f"cannot choose a {kind.title}: the local services belong to several clusters: {choices}",
            f"name the cluster with -b or -C, or give --{kind.name} URL",
        )
    return services[0].cluster_id


def _chosen(kind: ServiceKind, present: list[LocalService], remembered: list[LocalService]) -> list[LocalService]:
    """The instances with the default identity if the cluster ever had one, or else those with the only identity."""
    default = DEFAULT_IDENTITIES[kind.name]
    instances: dict[str, list[LocalService]] = {
        service.identity or default: [] for service in remembered if service.kind == kind.name
    }
    for service in present:
        instances.setdefault(service.identity or default, []).append(service)
    if chosen := instances.get(next(iter(instances)) if len(instances) == 1 else default):
        return chosen
    choices = (f"{kind.identity_name} {name} ({_state(instances[name])})" for name in sorted(instances))
    start = f", or start the default service with `{run_command_of(kind.name)}`" if default in instances else ""
    raise AmbiguousService(
        f"this machine has more than one {kind.title} for the Kafka cluster, and none was chosen: {', '.join(choices)}",
        f"give --{kind.name} URL, or set {kind.prefix}url in the context{start}",
    )


def _state(instances: Sequence[LocalService]) -> str:
    if urls := [service.url for service in instances if service.state == "running"]:
        return f"running at {','.join(urls)}"
    return instances[-1].state if instances else "stopped"


def restart_hint(service: LocalService) -> str:
    """For a service that has died."""
    forget = f"or remove it from `logctl service list` with `logctl service stop {service.name}`"
    if service.has_launch and service.data is None:
        return f"start the service with `logctl service start {service.name}`, {forget}"
    return f"start the service with {manual_start(service)}, {forget}"


def manual_start(service: LocalService) -> str:
    """Return how to start a service without a stored launch, as far as its description tells."""
    if service.data is not None:
        return f"`logctl up --data {shell_words.quote(service.data)} --detach`"
    if (command := service_commands().get(service.kind)) and command.runs_between_clusters:
        line = f"{run_command_of(service.kind)} --name {service.name} --detach"
        return f"`{line}` and its previous options"
    cluster = ("-C", service.context) if service.context else ("-b", service.bootstrap)
    words = [*run_command_of(service.kind).split(), *cluster, "--name", service.name]
    if port := urlsplit(service.url).port:
        words += ["--port", str(port)]
    if service.kind in KINDS and service.identity not in ("", DEFAULT_IDENTITIES[service.kind]):
        words += [word.format(service.identity) for word in KINDS[service.kind].identity_option]
    return f"`{shell_words.join(words)} --detach` and its other previous options"
