"""The HTTP services of a session, such as a schema registry: their addresses, logins and clients.

The address comes from the first of these that names one; several URLs are separated by commas:

    --registry, --connect, --flink > -X > LOGCTL_REGISTRY_URL and so on > --command-config > the context
    > a service that runs on this machine for the same cluster (`local_services`)

A login (password or client certificate) is sent only to the URLs of its own source. That of a context never goes to an
address that the context does not name; that of a --command-config file without a URL, or of -X, goes to any. Where
none applies, a running service of `logctl up --secure` gets the login that its data folder stores.

Requests take the route of the context, except those to a service of this machine that the context does not name.
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple
from urllib.parse import urlsplit

from logctl.admin.command_nesting import run_command_of
from logctl.admin.contexts.properties import Given, MergedProperties, from_flags, tls_settings
from logctl.admin.contexts.property_names import ALIASES
from logctl.admin.contexts.service_kinds import KINDS, NoService
from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings, property_sources
from logctl.admin.plugins import ServiceKind
from logctl.client.deadline import Deadline
from logctl.common.errors import UsageError
from logctl.security.route import DIRECT

if TYPE_CHECKING:
    from logctl.security.http_json import JsonService

LOGIN: Final = "basic.auth.user.info"
_LOGIN_PREFIXES: Final = (LOGIN, "ssl.keystore.", "ssl.key.", "ssl.certificate.")


class ServiceSettings(NamedTuple):
    """`urls`: empty where none is named. `properties`: without the prefix, and without logins for other addresses.
    `of_context`: the context names the URLs. `withheld`: the source of a login that is for other addresses."""

    urls: tuple[str, ...]
    properties: MergedProperties
    of_context: bool = False
    withheld: str = ""


def service_of(session: Session, kind: ServiceKind) -> JsonService:
    """Return the client of the cluster's service, which the session closes. Raises NoService, as well as the errors of
    `find_service`."""
    service = find_service(session, kind)
    if service is None and session.target.is_temporary:
        raise NoService(f"this temporary demo or rehearsal cluster has no {kind.title}")
    if service is None:
        raise NoService(
            f"no {kind.title} is known",
            f"give --{kind.name} URL, set {kind.prefix}url in the context, or start a {kind.title} with "
            f"`{run_command_of(kind.name)}`",
        )
    return service


def find_service(session: Session, kind: ServiceKind) -> JsonService | None:
    """As `service_of`; None where no address is known. Nothing is sent to the service. Raises AmbiguousService,
    LocalServiceDown and UsageError."""
    if kind.name not in session.services:
        settings = service_settings(kind, session.target, session.connection_settings)
        urls = settings.urls or _local_urls(session, kind)
        if not urls:
            return None
        session.services[kind.name] = _client(
            kind, settings._replace(urls=urls), session, is_discovered=not settings.urls
        )
    service: JsonService = session.services[kind.name]
    return service


def served_cluster_id(session: Session, kind: ServiceKind) -> str | None:
    """The id of the Kafka cluster that the service belongs to, without a request to a broker. The context's id counts
    for a shared service that the context names."""
    expected = session.expected_cluster_id
    service = service_of(session, kind)
    if kind.is_shared and (
        expected is None or service_settings(kind, session.target, session.connection_settings).of_context
    ):
        return expected
    return reported_cluster_id(service, kind, session.deadline) or expected


def reported_cluster_id(service: JsonService, kind: ServiceKind, deadline: Deadline) -> str | None:
    """Ask the service for the id of its Kafka cluster. Returns None if the service reports none."""
    if not kind.cluster_id_at:
        return None
    path, *keys = kind.cluster_id_at
    value = service.call("GET", path, deadline).document
    for key in keys:
        value = value.get(key) if isinstance(value, dict) else None
    return value if isinstance(value, str) else None


def service_settings(
    kind: ServiceKind, target: ClusterTarget, connection_settings: ConnectionSettings
) -> ServiceSettings:
    """The settings of context, --command-config, environment and flags. Raises UsageError."""
    saved, file, flags = (_of_kind(kind, given) for given in property_sources(target, connection_settings.context))
    saved_urls, file_urls = _urls_in(kind, saved), _urls_in(kind, file)
    urls = _overriding(kind, target) or file_urls or saved_urls
    is_of_context = set(urls) <= set(saved_urls)
    is_of_file = not file_urls or set(urls) <= set(file_urls)
    merged, withheld = MergedProperties(), ""
    for source, may_log_in in ((saved, is_of_context), (file, is_of_file), (flags, True)):
        for name, given in source.items():
            if may_log_in or not name.startswith(_LOGIN_PREFIXES):
                merged.pop(name, None)
                merged[name] = given
            else:
                withheld = given.origin
    return ServiceSettings(urls, merged, is_of_context, withheld)


def overriding_urls(target: ClusterTarget) -> dict[str, str]:
    """The valid URLs that flags and environment name, by service, for the journal."""
    found = {}
    for kind in KINDS.values():
        with suppress(UsageError):
            if urls := _overriding(kind, target):
                found[kind.name] = ",".join(urls)
    return found


def _overriding(kind: ServiceKind, target: ClusterTarget) -> tuple[str, ...]:
    return (
        parse_urls(kind, target.services.get(kind.name) or "")
        or _urls_in(kind, _of_kind(kind, from_flags(target.properties, target.secrets)))
        or parse_urls(kind, "" if target.is_temporary or target.is_mirror_side else os.environ.get(kind.variable, ""))
    )


def parse_urls(kind: ServiceKind, text: str) -> tuple[str, ...]:
    """URLs separated by commas, each in one spelling. Raises UsageError."""
    return tuple(dict.fromkeys(_url(kind, url.strip()) for url in text.split(",") if url.strip()))


def _url(kind: ServiceKind, url: str) -> str:
    if "@" in url:
        raise UsageError(
            f"the {kind.title} URL must not contain a user name or a password",
            f"remove the user name and password from the URL, and set {kind.prefix}{LOGIN} instead",
        )
    invalid = UsageError(f"{url!r} is not a valid {kind.title} URL", f"write the URL like {kind.example_url}")
    try:
        parts = urlsplit(url)
        default_port = {"http": 80, "https": 443}[parts.scheme]
        host = parts.netloc.lower().removesuffix(f":{default_port}")
        is_valid = parts.hostname and parts.port != 0 and not parts.query and not parts.fragment
    except KeyError, ValueError:
        raise invalid from None
    if not (is_valid and url.isascii() and url.isprintable()) or " " in url:
        raise invalid
    return f"{parts.scheme}://{host}{parts.path.rstrip('/')}"


def _of_kind(kind: ServiceKind, properties: Iterable[Given]) -> MergedProperties:
    merged = MergedProperties()
    for given in properties:
        name = ALIASES.get(given.name, given.name)
        if name.startswith(kind.prefix):
            name = name.removeprefix(kind.prefix)
            merged[ALIASES.get(name, name) if name.startswith("ssl.") else name] = given
    return merged


def _urls_in(kind: ServiceKind, properties: MergedProperties) -> tuple[str, ...]:
    return parse_urls(kind, properties.text("url") or "")


def _local_urls(session: Session, kind: ServiceKind) -> tuple[str, ...]:
    from logctl.admin.contexts.local_services import local_urls

    return parse_urls(kind, ",".join(local_urls(session, kind)))


def _client(kind: ServiceKind, settings: ServiceSettings, session: Session, *, is_discovered: bool) -> JsonService:
    from logctl.local.folder_logins import local_service_login
    from logctl.security.http_json import LOOPBACK, JsonService, basic_authorization

    is_local = not settings.of_context and all(urlsplit(url).hostname in LOOPBACK for url in settings.urls)
    route = DIRECT if is_local or is_discovered else session.cluster.client.route
    login = settings.properties.secret(LOGIN, session.ask)
    if not login and route.tunnel is None:
        login = local_service_login(kind.name, settings.urls)
    tls = None
    if any(url.startswith("https:") for url in settings.urls):
        from logctl.security.tls import client_contexts

        found, warnings = tls_settings(settings.properties, session.ask)
        tls = client_contexts(found)[0]
        for warning in warnings:
            session.cluster.warn_operator(
                warning.replace("any broker", "any host").replace("the broker", f"the {kind.title}")
            )
    where = "in the context" if session.target.is_mirror_side else "in the context, or with -X"
    hint = f"{'check' if login else 'set'} {kind.prefix}{LOGIN} (user:password) {where}"
    if settings.withheld and not login:
        hint = (
            f"the {kind.title} login from {settings.withheld} was not sent: it applies only to the {kind.prefix}url "
            f"set there, and another URL is in use; {hint}"
        )
    headers = basic_authorization(login.reveal()) if login else {}
    trust_hint = f"set {kind.prefix}ssl.ca.location to the certificate of the issuing CA, {where.replace(',', '')}"
    return JsonService(f"the {kind.title}", settings.urls, headers, tls, hint, trust_hint, route)
