"""When the dashboard reads a group's past again."""

from unittest.mock import Mock

import pytest

from logctl.tui.data import past
from logctl.tui.data.collect import Reading, ReadItems
from logctl.tui.data.store import ReadingStore

STOPPED = {"name": "billing", "state": "Empty", "member_count": 0, "total_lag": 5, "partitions": []}
STOPPED |= {"produce_rate": 0.0, "commit_rate": 0.0}


@pytest.mark.parametrize(
    ("before", "change", "later_s", "reads"),
    [
        ({}, {}, 599, 1),
        ({}, {}, 600, 2),
        ({}, {"total_lag": 6}, 29, 1),
        ({}, {"total_lag": 6}, 30, 2),
        ({"member_count": 1}, {}, 30, 2),
        ({"commit_rate": 9.0}, {}, 30, 2),
    ],
)
def test_the_past_of_an_idle_group_is_kept_longest(monkeypatch, before, change, later_s, reads):
    store, read, clock = ReadingStore(), Mock(return_value=ReadItems(())), Mock(thread_time=lambda: 0)
    monkeypatch.setattr(past, "_read_group", read)
    monkeypatch.setattr(past, "time", clock)
    source = past.group_past(store, "billing")
    for now_s, group in ((0, STOPPED | before), (later_s, STOPPED | before | change)):
        clock.time.return_value = now_s
        store.put(Reading("lag", ReadItems([group])))
        store.put(Reading(source.name, source.read(Mock(), ())))
    assert read.call_count == reads
