"""SQL statements and `logctl sql query` against a node without a SQL service."""

from __future__ import annotations

import csv
import json
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from support.command_runner import CommandResult, run_command

from logctl.admin.contexts.session import Session, open_session
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.health.causes.listing import HEALTH
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.client.topic_table import create_table
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.model.definitions import QueryDefinition, SqlDefinitions
from logctl.services.sql.model.status import STATUS_TOPIC, QueryStatus, status_record
from logctl.wire.records import NewRecord

ORDERS = "CREATE STREAM orders (customer VARCHAR, amount INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON')"
TOTALS = "CREATE TABLE totals AS SELECT customer, SUM(amount) AS total FROM orders GROUP BY customer EMIT CHANGES"
LARGE = "CREATE STREAM large AS SELECT customer, amount FROM orders WHERE amount > 4"


class SqlOperator:
    """Runs commands against one node, with the journal and the contexts in `home`."""

    def __init__(self, address: str, home: Path) -> None:
        self.address = address
        self.home = home
        kept = {name: value for name, value in os.environ.items() if not name.startswith("LOGCTL_")}
        homes = {f"XDG_{kind.upper()}_HOME": str(home / kind) for kind in ("config", "state", "cache")}
        self.environment = {**kept, **homes, "LOGCTL_BOOTSTRAP_SERVER": address}

    def run(self, *words: str, code: int = 0, stdin: str = "", **variables: str) -> CommandResult:
        done = run_command(*words, stdin=stdin.encode(), env=self.environment | variables)
        assert done.code == code, f"{done.out}{done.err}"
        return done

    def sql(self, text: str, *flags: str, code: int = 0, **variables: str) -> CommandResult:
        return self.run("sql", text, *flags, code=code, **variables)

    def rows(self, statement: str) -> list[list[str]]:
        """Return the rows that there are now, also while a query is still catching up."""
        return list(csv.reader(self.sql(statement, "--no-strict", "-o", "csv", "--no-headers").out.splitlines()))

    def health(self, code: int = 0) -> dict[str, Any]:
        [item] = self.run("cluster", "health", "-o", "json", code=code).json[HEALTH.noun]
        return item

    def apply(self, *statements: str) -> CommandResult:
        return self.run("query", "apply", ";\n".join(statements))

    def produce(self, topic: str, *lines: str, partition: int = 0) -> None:
        """Each line is KEY|VALUE."""
        flags = "--key-separator", "|", "--partition", str(partition)
        self.run("record", "produce", topic, *flags, stdin="".join(f"{line}\n" for line in lines))

    def topics(self) -> set[str]:
        return {name for name in self.run("topic", "list", "-o", "name").out.split() if not name.startswith("_")}

    def listed(self, *words: str) -> list[dict[str, Any]]:
        return self.run("query", "list", *words, "-o", "json").json["queries"]

    @contextmanager
    def session(self) -> Iterator[Session]:
        with open_session(ClusterTarget(bootstrap=self.address), 60.0) as session:
            yield session

    def definitions(self) -> SqlDefinitions:
        with self.session() as session:
            return read_definitions(session.cluster, session.deadline)

    def query(self, sink: str) -> QueryDefinition:
        [query] = self.definitions().writers_of(sink)
        return query

    def report(self, sink: str, state: str, *, age_ms: int = 0, **fields: Any) -> None:
        """Write the status that a service would write."""
        with self.session() as session:
            create_table(session.cluster, STATUS_TOPIC, session.deadline)
            status = QueryStatus(self.query(sink).id, state, "host-1", int(time.time() * 1000) - age_ms, **fields)
            producer = Producer(session.cluster, STATUS_TOPIC, ProduceOptions(), lambda: status.updated_ms)
            producer.open(session.deadline)
            producer.add(NewRecord(*status_record(status)), 1, 0)
            producer.flush()
            assert producer.tally.acknowledged == 1


def order(customer: str, amount: object) -> str:
    return f"{customer}|{json.dumps({'customer': customer, 'amount': amount})}"
