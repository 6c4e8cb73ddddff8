"""List, define, pause and terminate continuous SQL queries."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Literal

from logctl.admin.catalogue.read_registry import Repeat, RowsFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.services.sql.admin.queries.listing import DESCRIBED_QUERIES, QUERIES, ListedQuery, listed_query

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved
    from logctl.admin.contexts.session import Session

_Queries = Annotated[
    tuple[str, ...], Argument("Ids of queries, or names of the streams or tables that they write to.", "QUERY")
]
_Patterns = Annotated[
    tuple[str, ...],
    Argument(
        "Query ids, names of the streams or tables that queries write to, or shell patterns. Default: all queries.",
        "QUERY",
    ),
]
_All = Annotated[bool, Argument("Select all queries.", option="--all")]


# -- reads -------------------------------------------------------------------------------------------------------------


@read(QUERIES, example="\n'totals*'", watch=Repeat(), fact=RowsFact("queries", ListedQuery))
def list_(session: Session, queries: _Patterns = ()) -> View:
    """List continuous queries with their state, lag and rate, and their late and unreadable records.

    A query is unassigned while no SQL service or Flink job runs it.
    """
    from logctl.services.sql.admin.queries.reads import read_queries

    items, errors = read_queries(session, queries)
    return QUERIES.view([listed_query(item) for item in items], errors)


@read(DESCRIBED_QUERIES, example="totals", watch=Repeat())
def describe(session: Session, queries: _Patterns = ()) -> View:
    """Show continuous queries with their statement, their counters and their position in each partition."""
    from logctl.services.sql.admin.queries.reads import read_queries

    return DESCRIBED_QUERIES.view(*read_queries(session, queries))


# -- changes -----------------------------------------------------------------------------------------------------------


@change(
    actions="definition.edit definition.submit_job definition.stop_job",
    risk=Risk.DESTRUCTIVE,
    example={"statement": "CREATE STREAM orders (id INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON')"},
)
def apply(
    statement: Annotated[
        str | None, Argument("One SQL statement, or several statements separated by semicolons.", "STATEMENT")
    ] = None,
    *,
    file: Annotated[str | None, Argument("Read the SQL statements from this file; '-' reads stdin.", "FILE")] = None,
    engine: Annotated[
        Literal["logctl", "flink"], Argument("The engine that runs new queries: logctl's SQL service or Apache Flink.")
    ] = "logctl",
) -> Unresolved:
    """Create streams, tables and continuous queries. A definition that exists already is left unchanged.

    Accepts CREATE, INSERT INTO ... SELECT and SET, and writes all definitions or none. CREATE OR REPLACE changes a
    definition, and may delete its results to compute them again.

    Details:
    A DROP must be the only statement. A new query starts at the earliest offsets, unless SET 'auto.offset.reset' =
    'latest' comes before it.
    """
    from logctl.services.sql.admin.definitions.apply import ApplyStatements

    return ApplyStatements(statement, file, engine)


@change(actions="definition.pause", risk=Risk.DISRUPTIVE, example={"queries": ["totals"]})
def pause(queries: _Queries = (), *, every: _All = False) -> Unresolved:
    """Pause continuous queries. A paused query keeps its state and its positions."""
    from logctl.services.sql.admin.definitions.control import PauseQueries, QuerySelection

    return PauseQueries(QuerySelection(queries, every), is_paused=True)


@change(actions="definition.resume", example={"queries": ["totals"]})
def resume(queries: _Queries = (), *, every: _All = False) -> Unresolved:
    """Resume paused queries from their positions."""
    from logctl.services.sql.admin.definitions.control import PauseQueries, QuerySelection

    return PauseQueries(QuerySelection(queries, every), is_paused=False)


@change(actions="definition.edit definition.stop_job", risk=Risk.DESTRUCTIVE, example={"queries": ["totals"]})
def terminate(
    queries: _Queries = (),
    *,
    every: _All = False,
    if_exists: Annotated[bool, Argument("Do not fail if a query does not exist.")] = False,
    keep_job: Annotated[
        bool, Argument("Do not stop the queries' Flink jobs; use this if the Flink SQL gateway no longer exists.")
    ] = False,
) -> Unresolved:
    """End continuous queries and delete their state. Their streams, tables and topics remain."""
    from logctl.services.sql.admin.definitions.control import QuerySelection, TerminateQueries

    return TerminateQueries(QuerySelection(queries, every), if_exists, keep_job)


@change(
    actions="definition.edit definition.submit_job definition.stop_job definition.transfer_state",
    risk=Risk.DESTRUCTIVE,
    example={"query": "totals", "start": "earliest"},
)
def restart(
    query: Annotated[
        str, Argument("The id of the query, or the name of the stream or table that the query writes to.", "QUERY")
    ],
    *,
    start: Annotated[
        Literal["earliest", "committed", "latest", "state"],
        Argument(
            "Where the query starts reading: with empty state at the earliest, committed or latest offsets, or with "
            "its saved state at the committed offsets.",
            option="--from",
            missing="the option --from is required: it sets where the restarted query starts reading",
            missing_hint="add --from earliest, --from committed, --from latest or --from state",
        ),
    ],
) -> Unresolved:
    """Start a failed or paused query again, with a new id.

    Use this after a failover or a restore, or when a query's state cannot be rebuilt. The results so far stay in the
    query's topic. Without --from state, the state is empty, and tables are read from their beginning.
    """
    from logctl.services.sql.admin.definitions.control import RestartQuery

    return RestartQuery(query, start)
