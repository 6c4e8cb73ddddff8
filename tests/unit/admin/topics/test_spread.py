"""Replicas spread over brokers and racks."""

from __future__ import annotations

from collections import Counter

import pytest

from logctl.admin.topics.spread import spread
from logctl.common.errors import OperationFailed

RACKS = {1: "a", 2: "a", 3: "b", 4: "b", 5: "c", 6: "c"}


def test_each_broker_leads_and_holds_as_many() -> None:
    placed = spread(12, 3, dict.fromkeys(range(1, 7)))
    assert set(Counter(replicas[0] for replicas in placed).values()) == {2}
    assert set(Counter(broker for replicas in placed for broker in replicas).values()) == {6}
    assert all(len(set(replicas)) == 3 for replicas in placed)


def test_replicas_are_in_racks_of_their_own() -> None:
    assert all(len({RACKS[broker] for broker in replicas}) == 3 for replicas in spread(30, 3, RACKS))


def test_there_may_be_more_replicas_than_racks() -> None:
    assert all(len(set(replicas)) == 4 for replicas in spread(12, 4, RACKS))


def test_one_broker_holds_everything() -> None:
    assert spread(2, 1, {7: None}) == [(7,), (7,)]


def test_more_replicas_than_brokers_are_refused() -> None:
    with pytest.raises(OperationFailed, match="Replication factor: 2 larger than available brokers: 1"):
        spread(1, 2, {1: None})
