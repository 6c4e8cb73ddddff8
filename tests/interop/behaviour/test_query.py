"""logctl sql query on every cluster: definitions are written in transactions, and read back."""

from __future__ import annotations

from collections.abc import Callable

from support.clusters.engine_matrix import APACHE, OURS, ReferenceClients, only
from support.command_runner import CommandResult
from support.waiting import settles

from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC

Logctl = Callable[..., CommandResult]


@only(OURS, APACHE)
def test_a_query_from_its_creation_to_its_end(
    logctl: Logctl, fresh: Callable[[str], str], reference: ReferenceClients
) -> None:
    orders, totals = fresh("orders"), fresh("totals")
    statements = (
        f"CREATE STREAM orders (amount INT) WITH (KAFKA_TOPIC='{orders}', VALUE_FORMAT='JSON', PARTITIONS=2);"
        f"CREATE TABLE totals WITH (KAFKA_TOPIC='{totals}') AS SELECT amount, COUNT(*) FROM orders GROUP BY amount"
    )

    def listed() -> list[tuple[str, int]]:
        return [(query["state"], query["lag"]) for query in logctl("query", "list", "-o", "json").json["queries"]]

    try:
        logctl("query", "apply", statements)
        settles(lambda: {orders, totals} <= set(reference.admin.list_topics()), True)
        logctl("sql", "INSERT INTO orders VALUES (1), (2)")
        logctl("query", "pause", "totals", "-y")
        assert listed() == [("paused", 2)]
        logctl("query", "resume", "totals")
        logctl("query", "restart", "totals", "--from", "latest", "-y")
        [query] = logctl("query", "describe", "totals", "-o", "json").json["queries"]
        assert (query["lag"], sum(position["offset"] for position in query["positions"])) == (0, 2)
        logctl("query", "terminate", "totals", "-y")
        assert listed() == []
    finally:
        # Other tests expect a healthy cluster.
        logctl("topic", "delete", DEFINITIONS_TOPIC, "--if-exists", "-y", "--allow=service-state")
