"""The state that the brokers view shows for a cordoned broker."""

import pytest

from logctl.common.errors import Unreachable
from logctl.tui.data.collect import Reading, ReadItems
from logctl.tui.data.store import ReadingStore
from logctl.tui.screens.brokers import BROKERS, VOLUMES, Brokers


@pytest.mark.parametrize(
    ("state", "error", "shown", "is_fault"),
    [
        ("running", None, "cordoned", False),
        ("behind", None, "behind", True),
        ("running", Unreachable("no broker answers"), "unknown", True),
    ],
)
def test_a_cordon_hides_no_fault(state, error, shown, is_fault):
    store = ReadingStore(lambda: 100.0)
    store.put(Reading(BROKERS.name, ReadItems([{"name": "1", "id": 1, "state": state}]), 100.0, error))
    volume = {"name": "1", "cordoned": True, "used_share": 0.1, "failed_log_dirs": 0}
    store.put(Reading(VOLUMES.name, ReadItems([volume]), 100.0))
    view = Brokers(store)
    [item] = view.items()
    assert (item["state"], view.faulty(item)) == (shown, is_fault)
