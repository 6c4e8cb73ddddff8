"""The partitions in which the commands of `txn` look for producers."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.catalogue import txn
from logctl.admin.topics import topics
from logctl.common.errors import UsageError


@pytest.mark.parametrize(
    ("names", "option", "partitions", "broker", "numbers"),
    [
        (["t"], None, [], None, [0, 1]),
        (["t"], None, [], 2, [1]),
        ([], "t:0", [], None, [0]),
        (["t:0"], None, [], 2, None),
        ([], None, [0], 2, None),
    ],
)
def test_a_broker_narrows_the_partitions_and_must_have_a_named_one(
    monkeypatch, names, option, partitions, broker, numbers
):
    placed = [SimpleNamespace(number=number, replicas=[number + 1]) for number in (0, 1)]
    found = SimpleNamespace(topics=[SimpleNamespace(name="t", partitions=placed)], failures={})
    fix_results(monkeypatch, topics, list_topics=found)
    if numbers is None:
        with pytest.raises(UsageError):
            txn._places(offline_session(), names, option, partitions, broker)
    else:
        assert txn._places(offline_session(), names, option, partitions, broker)[0] == [("t", n) for n in numbers]
