"""The methods of `Connection.query`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, File, Names

if TYPE_CHECKING:
    from logctl.api import rows


class QueryCommands(Commands):
    """List, define, pause and terminate continuous SQL queries."""

    def list(
        self,
        queries: Names = OMITTED,
    ) -> Rows[rows.ListedQuery]:
        """List continuous queries with their state, lag and rate, and their late and unreadable records.

        Returns the rows of `logctl sql query list`.

        Args:
            queries: Query ids, names of the streams or tables that queries write to, or shell patterns. Default: all
                queries.
        """
        return self._read("query list", locals())

    def describe(
        self,
        queries: Names = OMITTED,
    ) -> Rows[rows.DescribedQuery]:
        """Show continuous queries with their statement, their counters and their position in each partition.

        Returns the rows of `logctl sql query describe`.

        Args:
            queries: Query ids, names of the streams or tables that queries write to, or shell patterns. Default: all
                queries.
        """
        return self._read("query describe", locals())

    def apply(
        self,
        statement: str | None = None,
        *,
        file: File | None = None,
        engine: Literal["logctl", "flink"] = "logctl",
    ) -> Plan:
        """Create streams, tables and continuous queries. A definition that exists already is left unchanged.

        Returns the plan of `logctl sql query apply`; its `apply()` makes the change.

        Args:
            statement: One SQL statement, or several statements separated by semicolons.
            file: Read the SQL statements from this file; '-' reads stdin.
            engine: The engine that runs new queries: logctl's SQL service or Apache Flink.
        """
        return self._change("query apply", locals())

    def pause(
        self,
        queries: Names = OMITTED,
        *,
        all: bool = False,
    ) -> Plan:
        """Pause continuous queries. A paused query keeps its state and its positions.

        Returns the plan of `logctl sql query pause`; its `apply()` makes the change.

        Args:
            queries: Ids of queries, or names of the streams or tables that they write to.
            all: Select all queries.
        """
        return self._change("query pause", locals())

    def resume(
        self,
        queries: Names = OMITTED,
        *,
        all: bool = False,
    ) -> Plan:
        """Resume paused queries from their positions.

        Returns the plan of `logctl sql query resume`; its `apply()` makes the change.

        Args:
            queries: Ids of queries, or names of the streams or tables that they write to.
            all: Select all queries.
        """
        return self._change("query resume", locals())

    def terminate(
        self,
        queries: Names = OMITTED,
        *,
        all: bool = False,
        if_exists: bool = False,
        keep_job: bool = False,
    ) -> Plan:
        """End continuous queries and delete their state. Their streams, tables and topics remain.

        Returns the plan of `logctl sql query terminate`; its `apply()` makes the change.

        Args:
            queries: Ids of queries, or names of the streams or tables that they write to.
            all: Select all queries.
            if_exists: Do not fail if a query does not exist.
            keep_job: Do not stop the queries' Flink jobs; use this if the Flink SQL gateway no longer exists.
        """
        return self._change("query terminate", locals())

    def restart(
        self,
        query: str,
        *,
        from_: Literal["earliest", "committed", "latest", "state"],
    ) -> Plan:
        """Start a failed or paused query again, with a new id.

        Returns the plan of `logctl sql query restart`; its `apply()` makes the change.

        Args:
            query: The id of the query, or the name of the stream or table that the query writes to.
            from_: Where the query starts reading: with empty state at the earliest, committed or latest offsets, or
                with its saved state at the committed offsets.
        """
        return self._change("query restart", locals())
