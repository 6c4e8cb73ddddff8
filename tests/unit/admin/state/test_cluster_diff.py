"""The differences between the services of two clusters."""

from logctl.admin.state.cluster_diff import ClusterState, differences_of
from logctl.security.secrets import HIDDEN


def state(schema, url, tasks):
    subject = {"subject": "orders-value", "format": "avro", "schema": schema}
    connector = {"name": "sink", "state": "running", "config": {"connection.url": url, "tasks.max": tasks}}
    return ClusterState("", {"schemas": {"orders-value": subject}, "connectors": {"sink": connector}}, {}, {}, {}, {})


def test_spacing_is_no_difference_and_a_password_is_not_shown():
    left = state('{"type": "string"}', "postgres://app:hunter2@db", "1")
    right = state('{"type":"string"}', "postgres://db", "2")
    assert [(one["field"], one["left"], one["right"]) for one in differences_of(left, right)] == [
        ("config.connection.url", HIDDEN, HIDDEN),
        ("config.tasks.max", "1", "2"),
    ]
    assert [one["field"] for one in differences_of(left, state('"int"', "postgres://app:hunter2@db", "1"))] == [
        "schema"
    ]
