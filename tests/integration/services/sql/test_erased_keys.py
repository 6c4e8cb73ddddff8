"""The report of an erasure names the topics in which continuous queries may keep the values."""

from __future__ import annotations

from support.clients.sql_statements import ORDERS, TOTALS


def test_an_erasure_names_the_results_and_changelogs_of_direct_and_later_readers(operator) -> None:
    operator.run("topic", "create", "people", "--config", "cleanup.policy=compact")
    operator.apply(
        ORDERS.replace("'orders'", "'people'"), TOTALS, "CREATE TABLE rich AS SELECT * FROM totals WHERE total > 9"
    )
    parameters = "-p", "topic=people", "-p", "key=ann", "-p", "if_exists=true"
    report = operator.run("playbook", "run", "erase-key", *parameters, "-y").err
    for name in ("TOTALS", "RICH"):
        assert f"result topic {name}," in report
        assert operator.query(name).changelog_topic in report
