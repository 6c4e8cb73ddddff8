"""logctl context test: connects to each broker of a context."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

import typer

from logctl.admin.contexts.context_listing import TestedBroker, TestedDuty, TestedJournal
from logctl.admin.listings.columns import DETAIL, Column, moment, plain
from logctl.admin.listings.listing import Listing, View
from logctl.cli.context.editing import check_rules
from logctl.cli.context.options import (
    MaybeName,
    name_or_current,
)
from logctl.cli.shell import output
from logctl.cli.shell.command import local_listing
from logctl.cli.shell.options import DEFAULT_TIMEOUT, Timeout
from logctl.common.errors import OperationFailed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.contexts.target import ConnectionSettings


class TestedContext(TypedDict):
    name: Annotated[str, "name of the context; empty if no context is used"]
    cluster_id: str | None
    expected_cluster_id: str | None
    brokers: Annotated[int, "number of brokers in the cluster"]
    latency_ms: Annotated[float, "round-trip time to the cluster: the fastest of three requests"]
    security_protocol: str
    login: Annotated[str | None, "SASL mechanism and user name of the login; null without a login"]
    tls_version: str | None
    certificate_until_ms: Annotated[int | None, "expiry of the broker's certificate, ms since 1970; null without TLS"]
    broker_tests: Annotated[list[TestedBroker], "the connection to each broker at its advertised address"]
    duties: Annotated[list[TestedDuty], "which of the six duties this user can do on this cluster"]
    journal: Annotated[TestedJournal, "whether the cluster shares its journal with this user"]


TESTED: Final = Listing(
    "contexts",
    TestedContext,
    (
        plain("CONTEXT", "name"),
        plain("CLUSTER", "cluster_id", spare=DETAIL),
        plain("BROKERS", "brokers", number=True),
        Column(
            "LATENCY",
            lambda one: f"{one['latency_ms']:.1f} ms",
            number=True,
            value=lambda one: one["latency_ms"],
            unit="ms",
        ),
        plain("PROTOCOL", "security_protocol"),
        plain("LOGIN", "login"),
        plain("TLS", "tls_version"),
        moment("CERTIFICATE-UNTIL", "certificate_until_ms", wide=True),
        plain("EXPECTED-CLUSTER", "expected_cluster_id", wide=True),
        Column("BROKER-TESTS", lambda item: json.dumps(item["broker_tests"]), wide=True),
        Column("DUTIES", lambda item: json.dumps(item["duties"]), wide=True),
        Column("JOURNAL", lambda item: json.dumps(item["journal"]), wide=True),
    ),
)


@local_listing(TESTED, connects=True)
def try_command(
    _: None,
    name: MaybeName = None,
    remember: Annotated[
        bool,
        typer.Option(
            "--remember",
            help="Store the cluster id in the context; logctl then refuses to make changes if the context's brokers "
            "report a different cluster id.",
        ),
    ] = False,
    timeout: Timeout = DEFAULT_TIMEOUT,
) -> View:
    """Test the connection to each broker of a context's cluster, and show which duties this user can do there.

    A broker passes if its advertised address, TLS, the login and the cluster id are right; otherwise the exit code is
    4. Nothing is changed in the cluster.

    Details:
    While another broker passes, a broker that does not answer only causes a warning, as it may be restarting. The
    duties are topics, reassignment, quotas, ACLs, compaction and lag. The last line says whether the cluster shares its
    journal, and which rights this user lacks for that. Without a name, LOGCTL_CONTEXT comes before the current context.

    \b
    Example:
      logctl context test local --remember
    """
    from logctl.admin.contexts.broker_tests import broker_failures, may_be_restarting, tested_brokers
    from logctl.admin.contexts.contexts import load
    from logctl.admin.contexts.target import ClusterTarget, chosen_target
    from logctl.admin.health.duties import tested_duties
    from logctl.admin.team.rights import tested_journal
    from logctl.cli.shell.session import connected

    found = name_or_current(name or chosen_target().context, load())
    check_rules(load().named(found))
    with connected(ClusterTarget(context=found), timeout) as session:
        session.cluster.checks_mappings = False  # each wrong mapping is listed below
        item = _tested(session)
        if session.expected_cluster_id not in (None, item["cluster_id"]):
            raise OperationFailed(
                f"context {found} expects cluster {session.expected_cluster_id}, "
                f"but cluster {item['cluster_id']} answered",
                f"correct the address with `logctl context set {found} -b HOST:PORT`, or accept another cluster with "
                f"`logctl context unset {found} cluster-id`",
            )
        failures = broker_failures(session.cluster, session.deadline)
        item["broker_tests"] = tested_brokers(session.cluster, failures)
        item["duties"] = tested_duties(session.cluster, set(failures), session.deadline)
        item["journal"] = tested_journal(session.cluster, session.deadline)
        if may_be_restarting(session.cluster, failures):
            for broker, error in failures.items():
                session.front_end.warn(f"broker {broker}: {error.with_hint()}")
            failures = {}
    if remember:
        _remember(found, item["cluster_id"])
    view = TESTED.view([item], {f"broker {broker}": error for broker, error in failures.items()})
    lines = _test_lines(item["broker_tests"], item["duties"], bool(item["login"]))
    return view._replace(footnotes=[*lines, _journal_line(item["journal"])])


def _journal_line(journal: TestedJournal) -> str:
    state = {True: "shared", False: "not shared", None: "unknown"}[journal["shared"]]
    return f"{'journal':<13} {state}: {journal['reason']}".removesuffix(": ")


def _test_lines(brokers: list[TestedBroker], duties: list[TestedDuty], has_login: bool) -> Iterator[str]:
    """Yield a line for each broker, and a line for each duty."""
    yield ""
    for broker in brokers:
        checks = ", ".join(filter(None, ("address", broker["tls_version"], "login" if has_login else None)))
        result = "failed" if broker["error"] else f"{checks} and cluster id ok"
        yield f"broker {broker['id']:<6} {broker['address']}: {result}"
    yield ""
    for duty in duties:
        yield f"{duty['name']:<13} {duty['possible']}" + (f": {duty['reason']}" if duty["reason"] else "")


def _tested(session: Session) -> dict[str, Any]:
    cluster, deadline = session.cluster, session.deadline
    cluster.refresh(deadline)
    entrance = cluster.entrance(deadline)
    took_ms = []
    for _ in range(3):
        began_s = time.monotonic()
        cluster.refresh(deadline)
        took_ms.append((time.monotonic() - began_s) * 1000)
    secured, connection_settings = cluster.client.secured(entrance), session.connection_settings
    return {
        "name": session.context or "",
        "cluster_id": cluster.cluster_id,
        "expected_cluster_id": session.expected_cluster_id,
        "brokers": len(cluster.brokers),
        "latency_ms": round(min(took_ms), 3),
        "security_protocol": connection_settings.protocol,
        "login": _login(connection_settings),
        "tls_version": secured.version if secured else None,
        "certificate_until_ms": secured.valid_until_ms if secured else None,
    }


def _login(connection_settings: ConnectionSettings) -> str | None:
    login = connection_settings.access.login if connection_settings.access is not None else None
    return f"{login.mechanism} as {login.user}" if login is not None else None


def _remember(name: str, cluster_id: str | None) -> None:
    from logctl.admin.contexts.contexts import update_contexts

    if cluster_id is None:
        raise OperationFailed("the cluster does not report its id", "cluster ids require Apache Kafka 0.10.1 or newer")
    update_contexts(lambda contexts: contexts.with_context(contexts.named(name)._replace(cluster_id=cluster_id)))
    output.note(f"context {name} now expects cluster id {cluster_id}")
