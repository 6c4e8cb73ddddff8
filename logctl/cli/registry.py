"""logctl service registry run."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Annotated, Final

import typer

from logctl.cli.service.run_command import Host, Port, ServiceCall, service_command
from logctl.cli.shell.command import add_group
from logctl.cli.shell.output import Format
from logctl.common.durations import parse_timeout_s
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.services.registry.server.topic_store import StoreSettings
    from logctl.services.runtime.process import Service, ServiceMain

_TOPIC: Final = "_schemas"
_GROUP: Final = "schema-registry"
_MAX_SESSION_TIMEOUT_S: Final = 1800

_Topic = Annotated[
    str, typer.Option("--topic", metavar="TOPIC", help="Compacted topic for the schemas; created if it is missing.")
]
_Group = Annotated[
    str | None,
    typer.Option(
        "--group",
        metavar="GROUP",
        help="Kafka group in which the registry instances elect their leader, which writes to the schemas topic. "
        "Default: schema-registry, or schema-registry-TOPIC if --topic is not the default.",
    ),
]
_UnrelatedGroups = Annotated[
    list[str] | None,
    typer.Option(
        "--unrelated-group",
        metavar="GROUP",
        help="Kafka group of a Karapace or Confluent registry that uses another topic; repeatable. While such a "
        "registry runs in any other group that this login may describe, writes are refused; if only logctl has "
        "written to the schemas topic, the log warns instead. A registry that is not seen in time can still give an "
        "id twice, which the log and `logctl cluster health` then name.",
    ),
]
_SessionTimeout = Annotated[
    str,
    typer.Option(
        "--session-timeout",
        metavar="DURATION",
        help="Time without heartbeats from the schema registry's leader, after which another instance takes over.",
    ),
]
_Compatibility = Annotated[
    str,
    typer.Option(
        "--compatibility",
        metavar="COMPATIBILITY",
        help="Schema compatibility level, such as BACKWARD or FULL, that applies until a global level is set in the "
        "registry.",
    ),
]
_AdvertisedUrl = Annotated[
    str | None,
    typer.Option(
        "--advertised-url",
        metavar="URL",
        help="URL at which other registry instances reach this instance. Default: from --host and --port.",
    ),
]
_Logins = Annotated[
    list[str] | None,
    typer.Option(
        "--login",
        metavar="USER=SOURCE",
        help="Require basic authentication, and admit this user; repeatable. The password's source is env:NAME, "
        "file:PATH, keyring:SERVICE/USER or prompt:.",
    ),
]
_Certificate = Annotated[
    str | None,
    typer.Option("--https-cert", metavar="FILE", help="Serve HTTPS with this certificate: PEM, PKCS#12 or JKS."),
]
_Key = Annotated[
    str | None,
    typer.Option("--https-key", metavar="FILE", help="Private key for --https-cert, if kept in a separate file."),
]
_KeyPassword = Annotated[
    str | None,
    typer.Option(
        "--https-password",
        metavar="SOURCE",
        help="Password of the HTTPS private key or keystore, as env:NAME, file:PATH, keyring:SERVICE/USER or prompt:.",
    ),
]
_Authority = Annotated[
    str | None,
    typer.Option(
        "--https-ca", metavar="FILE", help="CA certificates for verifying clients and other registry instances."
    ),
]
_ClientAuth = Annotated[
    bool, typer.Option("--https-client-auth", help="Require a client certificate signed by a CA in --https-ca.")
]
_DryRun = Annotated[
    bool,
    typer.Option(
        "--dry-run",
        help="Check the existing topic, and start and write nothing. Lists schemas that cannot be parsed, missing "
        "references, conflicting ids, contexts, unsupported settings, permanently deleted ids, unsuitable topic and "
        "broker settings, and other registries that are running. Exits with code 1 if a problem is an error. "
        "--timeout is the longest time without progress.",
    ),
]
_Output = Annotated[Format | None, typer.Option("-o", "--output", help="With --dry-run: the output format.")]


def register(app: typer.Typer) -> None:
    """Add `logctl service registry`."""
    add_group(app, "registry", "Run a schema registry.", run=run_command)


@service_command("registry")
def run_command(
    call: ServiceCall,
    host: Host = "127.0.0.1",
    port: Port = 8081,
    topic: _Topic = _TOPIC,
    compatibility: _Compatibility = "BACKWARD",
    group: _Group = None,
    unrelated_groups: _UnrelatedGroups = None,
    session_timeout: _SessionTimeout = "10s",
    advertised_url: _AdvertisedUrl = None,
    logins: _Logins = None,
    https_cert: _Certificate = None,
    https_key: _Key = None,
    https_password: _KeyPassword = None,
    https_ca: _Authority = None,
    https_client_auth: _ClientAuth = False,
    dry_run: _DryRun = False,
    form: _Output = None,
) -> ServiceMain:
    """Run a schema registry for Avro, JSON Schema and Protobuf, with Confluent's REST API.

    The schemas are stored in a topic of the cluster. Instances with the same topic elect a leader, which writes the
    schemas; every instance accepts every request.

    \b
    Examples:
      logctl service registry run --detach
      logctl service registry run --dry-run
      logctl service registry run --host 0.0.0.0 --https-cert registry.pem --login app=env:APP_PASSWORD
    """
    from logctl.cli.service.port_logins import api_passwords
    from logctl.services.registry.model.packages import require_registry_packages
    from logctl.services.registry.server.protection import HttpsOptions, tls_contexts
    from logctl.services.runtime.listening import check_exposure

    require_registry_packages()
    store = _store_settings(topic, group, unrelated_groups or [], session_timeout, compatibility)
    if form is not None and not dry_run:
        raise UsageError("--output requires --dry-run")
    is_secured = https_cert is not None and (bool(logins) or https_client_auth)
    check_exposure(host, is_secured=is_secured, insecure=call.insecure, how_to_secure="give --https-cert and --login")
    url = _checked_url(advertised_url, has_tls=https_cert is not None)
    passwords = api_passwords(call, "registry", logins or (), has_other_login=https_client_auth or dry_run)
    tls = tls_contexts(HttpsOptions(https_cert, https_key, https_password, https_ca, https_client_auth), call.ask)
    if dry_run:
        raise typer.Exit(_check_topic(call, store, form or Format.TABLE))

    from logctl.services.registry.server.server import ServerSettings, serve

    def main(service: Service) -> None:
        service.identify(topic, {topic: "schemas"})
        serve(service, ServerSettings(store, host, port, url, passwords, *tls))

    return main


def _check_topic(call: ServiceCall, store: StoreSettings, form: Format) -> int:
    """Print the problems of the topic, and return the exit code."""
    from logctl.admin.contexts.session import FrontEnd, session_with
    from logctl.admin.listings.wording import counted
    from logctl.cli.local.terminal import Terminal
    from logctl.cli.shell import output
    from logctl.cli.shell.exits import Exit
    from logctl.services.registry.admin.listing import TOPIC_PROBLEMS
    from logctl.services.registry.server.content_check import ERROR
    from logctl.services.registry.server.topic_check import TopicCheck

    front_end = FrontEnd(call.ask, output.warn)
    with (
        session_with(call.connection_settings, call.target, call.timeout_s, front_end) as session,
        Terminal().progress() as report,
    ):
        check = TopicCheck(session.cluster, store, call.timeout_s, report)
        problems = check.problems()
    subjects, next_id = check.state.subjects, check.state.highest_possible_id + 1
    counts = {"subjects": len(subjects), "versions": sum(map(len, subjects.values())), "next_id": next_id}
    view = TOPIC_PROBLEMS.view([problem._asdict() for problem in problems], check.errors, topic=store.topic, **counts)
    if problems or form not in (Format.TABLE, Format.WIDE):
        output.show(view, form)
    output.note(
        f"topic {store.topic}: {counted(len(subjects), 'subject')}, {counted(counts['versions'], 'version')}, "
        f"next id {next_id}; {counted(len(problems), 'problem')} found"
    )
    output.finish(check.errors)
    return Exit.REFUSED if any(problem.severity == ERROR for problem in problems) else Exit.DONE


def _store_settings(
    topic: str, group: str | None, unrelated_groups: list[str], session_timeout: str, level: str
) -> StoreSettings:
    from logctl.client.names import check_name
    from logctl.services.registry.model.state import checked_level
    from logctl.services.registry.server.topic_store import StoreSettings

    check_name(topic)
    level = checked_level(level)
    if group is not None and not (0 < len(group) <= 255 and group.isprintable()):
        raise UsageError("--group must have 1 to 255 printable characters")
    if not 1 <= (timeout_s := parse_timeout_s(session_timeout)) <= _MAX_SESSION_TIMEOUT_S:
        raise UsageError("--session-timeout must be between 1s and 30m")
    group = group or (_GROUP if topic == _TOPIC else f"{_GROUP}-{topic}")
    if group in unrelated_groups:
        raise UsageError(f"--unrelated-group names this registry's own group {group}", "choose another --group")
    return StoreSettings(topic, group, timeout_s, level, tuple(unrelated_groups))


def _checked_url(url: str | None, *, has_tls: bool) -> str | None:
    scheme = "https" if has_tls else "https?"
    if url is not None and not re.fullmatch(
        scheme + r"://([\w.-]{1,200}|\[[0-9a-fA-F:.]+\])(:\d{1,5})?/?", url, re.ASCII
    ):
        raise UsageError(f"--advertised-url must have the form {'https' if has_tls else 'http'}://HOST:PORT")
    return url and url.rstrip("/")
