"""What the list of queries says about a query that does not run while a mirror brings its results."""

from types import SimpleNamespace
from typing import NamedTuple

import pytest
from support.fakes.fixed_results import fix_results
from support.fakes.sql_queries import query

from logctl.services.sql.admin.queries import mirror_advice, reads


class Condition(NamedTuple):
    state: str
    problem: str = ""
    advice: str = ""
    awaited_mirror: str | None = None


@pytest.mark.parametrize(
    ("state", "engine", "is_unfinished", "advice"),
    [
        (reads.UNASSIGNED, "logctl", False, f"{reads.start_service_advice()}; restart"),
        (reads.UNASSIGNED, "logctl", True, "restart"),
        (reads.UNASSIGNED, "flink", False, "restart"),
        ("failed", "logctl", False, "restart"),
        ("waiting", "logctl", False, None),
    ],
)
def test_starting_the_service_is_advised_only_after_the_failover_for_a_query_without_a_service(
    monkeypatch, state, engine, is_unfinished, advice
):
    mirror = SimpleNamespace(mirror="dr", is_unfinished=is_unfinished)
    copied = SimpleNamespace(mirror=mirror, problem="copied", advice="restart")
    mirrored = SimpleNamespace(copied=lambda _: copied, running_competitor=lambda _: None)
    fix_results(monkeypatch, mirror_advice, MirroredQueries=mirrored)
    idle = query("sales", "billed", engine=engine)
    found = reads._mirror_conditions(None, [idle], {idle.id: Condition(state)})
    assert [condition.advice for condition in found.values()] == ([advice] if advice else [])
