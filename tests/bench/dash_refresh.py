"""CPU time that one refresh of the partitions view takes on the UI loop: selecting the rows and sorting them.

    .venv/bin/python tests/bench/dash_refresh.py

Each column is sorted three times and its best time counts. The slowest column is reported.
"""

import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent.parent))

from bench.table import verdict

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.listings.order import in_order
from logctl.admin.topics.partition_listing import items_of
from logctl.admin.topics.topics import FoundTopics
from logctl.tui.data.collect import Reading, ReadItems
from logctl.tui.data.store import ReadingStore
from logctl.tui.screens.partitions import Partitions
from logctl.tui.widgets.coverage import coverage_of

GOALS_MS = {10_000: 20, 100_000: 120}


def view_of(count):
    partitions = tuple(Partition(number, 1, 0, (1, 2, 3), (1, 2), ()) for number in range(10))
    topics = [Topic(f"topic-{number:05}", bytes(16), False, partitions) for number in range(count // 10)]
    items = [{**item, "internal": False} for item in items_of(FoundTopics(topics, {}, live=frozenset((1, 2, 3))))]
    store = ReadingStore()
    view = Partitions(store)
    store.put(Reading("partitions", ReadItems(items), time.time()))
    return view


def refresh_ms(view, column):
    began_s = time.thread_time()
    shown = [item for item in view.items() if not view.internal(item)]
    coverage_of(shown, [column], 0)
    in_order(shown, column.rank or column.value, descending=True)
    return (time.thread_time() - began_s) * 1000


def main():
    for count, goal_ms in GOALS_MS.items():
        view = view_of(count)
        times = {column.title: min(refresh_ms(view, column) for _ in range(3)) for column in view.columns()}
        slowest = max(times, key=times.get)
        print(verdict(f"refresh of {count:,} rows, sorted by {slowest}: CPU ms", times[slowest], goal_ms))


if __name__ == "__main__":
    main()
