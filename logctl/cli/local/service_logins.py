"""The logins of a secured data folder's services: their users, and the check that their ports require a login."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Final

from logctl.cli.service.port_logins import flink_refusal
from logctl.cli.shell.output import note, warn
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.common.metrics_listener import METRICS_USER, PASSWORD_SETTING, SETTING
from logctl.local import folder_logins, local_nodes, start_options
from logctl.local.folder_logins import METRICS, password_file
from logctl.local.secured_folder import admin_properties, is_secured, requires_logins
from logctl.local.start_flags import StartFlags, given_settings

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved
    from logctl.local.services import LocalService
    from logctl.security.secrets import Secret

_PROBE_TIMEOUT_S: Final = 10.0


def wants_logins(folder: Path, given: bool | None, *, secure: bool) -> bool:
    """Return whether the folder's services are to require logins. `given`: --service-logins or its negation. Raises
    UsageError if the folder cannot have them."""
    has_open_nodes = bool(local_nodes.nodes_in(folder)) and not admin_properties(folder).exists()
    if given is None:
        return requires_logins(folder) or (secure and not has_open_nodes and not is_secured(folder))
    if given and has_open_nodes:
        raise UsageError(
            f"--service-logins needs a secured cluster, and the nodes of {folder} were started without --secure",
            f"start with --secure and a new --data folder, or secure the running nodes with {Command('node secure')}",
        )
    if given and not (secure or is_secured(folder)):
        raise UsageError("--service-logins needs a secured cluster", "add --secure")
    return given


def refuse_flink(kinds: Collection[str]) -> None:
    """Raise Declined if Flink is among the services of a secured folder."""
    if "flink" in kinds:
        others = ",".join(kind for kind in kinds if kind != "flink") or "none"
        raise flink_refusal(f"give `--with {others}`, or ")


def create_users(folder: Path, kinds: Collection[str], wait_s: float) -> dict[str, Path]:
    """Give the services of a secured folder their users, and return each kind's client properties. Raises
    LogctlError."""
    from logctl.admin.contexts.session import ClusterTarget, open_session
    from logctl.admin.nodes.service_users import CreateServiceUsers, ServiceUser
    from logctl.admin.runner import Origin, plan_change
    from logctl.cli.shell.change import carry_out
    from logctl.cli.shell.change_flags import ChangeFlags

    users, addresses = {kind: ServiceUser.of(folder, kind) for kind in kinds}, local_nodes.addresses_in(folder)
    changes: list[Unresolved] = [CreateServiceUsers([user for kind, user in users.items() if kind != "sql"])]
    if "sql" in users:
        from logctl.services.sql.admin.service_login import ServiceLogin

        changes.append(ServiceLogin(users["sql"]))
    target = ClusterTarget(",".join(addresses), command_config=str(admin_properties(folder)))
    for change in changes:
        with open_session(target, wait_s) as session:
            run = plan_change(session, change, Origin("logctl up"))
            if run.plan.steps:
                carry_out(run, ChangeFlags(yes=True, command="logctl up"))
            else:
                for warning in run.plan.warnings:
                    warn(warning)
    for user in users.values():
        user.store(addresses)
    return {kind: user.path for kind, user in users.items()}


def with_logins(folder: Path, flags: StartFlags) -> StartFlags:
    """Make the logins, and return the flags with the password of the nodes' metrics. For nodes that run, the setting is
    stored for their next start. Raises LogctlError."""
    stored, path = start_options.load(folder), str(password_file(folder, METRICS))
    given = {entry.name: entry.text for entry in given_settings(flags.settings)}
    if PASSWORD_SETTING in flags.unset:
        raise UsageError(
            f"the metrics of a secured data folder require the login of {PASSWORD_SETTING}",
            "to serve them without a login, add --no-service-logins to each start",
        )
    if stored.settings.get(PASSWORD_SETTING) == path and not Path(path).exists():
        note(f"{path} is missing: generating new passwords for the missing files of that folder")
    folder_logins.make_logins(folder)
    has_metrics = any(settings.get(SETTING) for settings in (given, stored.settings, *stored.of_nodes.values()))
    if not has_metrics or PASSWORD_SETTING in given or PASSWORD_SETTING in stored.settings:
        return flags
    if not local_nodes.nodes_in(folder):
        return flags._replace(settings=(*flags.settings, f"{PASSWORD_SETTING}={path}"))
    start_options.save(folder, stored.with_settings({PASSWORD_SETTING: path}))
    return flags


def needs_restart(folder: Path, service: LocalService) -> bool:
    """Whether a port of the folder's service answers a request without a login, or refuses the folder's login."""
    ports = (port for port in _ports_of(service) if port[0] != "flink")
    return any(_refuses(url) is False or _has_old_password(folder, kind, url) for kind, url in ports)


def announce_logins(folder: Path) -> None:
    """Store the logins in the folder's contexts, which a start of nodes also does, and report on each port."""
    from logctl.admin.nodes.secured_folder import add_service_logins, save_context

    try:
        if not add_service_logins(folder) and start_options.load(folder).settings.get("ssl.mode") != "allow":
            save_context(folder, local_nodes.addresses_in(folder))
            note(f"no context had the logins of {folder}: created the context {folder.name}")
    except UsageError as error:
        warn(f"the services' logins were not stored in a context: {error.message}")
    _report_ports(folder)


def _report_ports(folder: Path) -> None:
    """Ask each HTTP port of the cluster's local nodes and services without a login, and name those that do not refuse,
    and those of the folder that refuse its login. Say where the logins of the others are."""
    from logctl.local.services import all_services

    nodes = local_nodes.running_in(folder)
    cluster_ids, has_metrics = {node.cluster_id for node in nodes}, False
    is_generated = start_options.load(folder).settings.get(PASSWORD_SETTING) == str(password_file(folder, METRICS))
    for node in nodes:
        if node.metrics_url:
            remedy = f"run `logctl down{local_nodes.data_flag(folder)}`, and repeat this command"
            owner = f"node {node.node_id}"
            has_metrics |= (
                _confirm(folder if is_generated else None, METRICS, node.metrics_url, owner, remedy) and is_generated
            )
    for service in all_services():
        is_own = service.data == str(folder.resolve())
        if service.state != "running" or not (is_own or service.cluster_id in cluster_ids):
            continue
        remedy = f"stop the service with `logctl service stop {service.name}`"
        owner, own_folder = f"service '{service.name}'", folder if is_own else None
        closed = [url for kind, url in _ports_of(service) if _confirm(own_folder, kind, url, owner, remedy)]
        has_metrics |= is_own and service.metrics_url in closed
        if is_own and service.url in closed:
            path = folder_logins.login_file(folder, service.kind)
            where = f"USER:PASSWORD is in {path}"
            if service.kind == "registry":
                where = f"applications find basic.auth.user.info in {folder_logins.registry_properties(folder)}"
            note(f"service '{service.name}' requires a login: {where}")
    if has_metrics:
        note(
            f"metrics require the user {METRICS_USER} and the password in {password_file(folder, METRICS)}; "
            "`logctl metrics setup` configures Prometheus with this login"
        )


def _ports_of(service: LocalService) -> Iterator[tuple[str, str]]:
    """Yield the kind of login and the URL of each HTTP port."""
    if service.url and service.kind != METRICS:
        yield service.kind, service.url
    if service.metrics_url:
        yield METRICS, service.metrics_url


def _confirm(folder: Path | None, kind: str, url: str, owner: str, remedy: str) -> bool:
    """Return whether the URL requires a login, which must be that of the `folder` if given, and warn otherwise."""
    requires_login = _refuses(url)
    if requires_login is None:
        warn(f"cannot confirm that {owner} requires a login: {url} gave no plain HTTP answer")
    elif not requires_login:
        warn(f"{owner} was started without a login, so any local user can use {url}; {remedy}")
    elif folder is not None and _has_old_password(folder, kind, url):
        warn(f"{owner} still has an old password at {url}, and refuses that of {password_file(folder, kind)}; {remedy}")
        return False
    return bool(requires_login)


def _has_old_password(folder: Path, kind: str, url: str) -> bool:
    has_login = folder_logins.login_file(folder, kind).exists()
    return has_login and bool(_refuses(url, folder_logins.stored_login(folder, kind)))


def _refuses(url: str, login: Secret | None = None) -> bool | None:
    """Whether the URL answers 401 to a request with this login. None if the URL does not answer plain HTTP."""
    from http.client import HTTPConnection, HTTPException
    from urllib.parse import urlsplit

    from logctl.security.http_json import basic_authorization

    parts = urlsplit(url)
    if parts.scheme != "http":
        return None
    try:
        with closing(HTTPConnection(parts.netloc, timeout=_PROBE_TIMEOUT_S)) as connection:
            connection.request("GET", parts.path or "/", headers=basic_authorization(login.reveal()) if login else {})
            return connection.getresponse().status == 401
    except OSError, HTTPException:
        return None
