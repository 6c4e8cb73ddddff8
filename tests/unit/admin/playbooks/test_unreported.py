"""Conditions about replicas that the cluster does not report."""

import pytest

from logctl.admin.expressions.expressions import FaultyExpression, expression
from logctl.admin.playbooks.unreported import known_truth

FACTS = {
    "cluster": {"reports_replicas": False, "under_min_isr": 0},
    "partitions": [{"leader": 1, "replicas": [], "isr": []}],
    "topic": {"partitions": 1, "replication_factor": 0},
    "broker": {"leaders": 1, "replicas": 0},
}


@pytest.mark.parametrize(
    "text",
    [
        "cluster.under_min_isr == 0",
        "partitions.all(p, p.isr == p.replicas)",
        "topic.replication_factor != 1",
        "broker['replicas'] == 0",
    ],
)
def test_a_condition_must_handle_unreported_replicas(text):
    with pytest.raises(FaultyExpression, match="does not report replicas"):
        known_truth(expression(text), FACTS)
    assert known_truth(expression(f"!cluster.reports_replicas || {text}"), FACTS)


def test_an_empty_broker_is_known_to_have_no_replicas():
    assert known_truth(expression("broker.replicas == 0"), {"broker": {"leaders": 0, "replicas": 0}})
