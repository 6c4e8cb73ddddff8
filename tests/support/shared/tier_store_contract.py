"""Helpers of the files test_store_contract.py in unit/tier and interop/tier."""

from __future__ import annotations

import pytest

from logctl.tier.store import ObjectStore, StoreFault

KEY = "orders-AAAAAAAAAAAAAAAAAAA_-A/0/00000000000000000000-segment.log"
REQUESTS = {
    "get": lambda store: store.get(KEY),
    "range": lambda store: store.get(KEY, 1, 2),
    "size": lambda store: store.size(KEY),
    "put": lambda store: store.put(KEY, [b"1"], 1),
    "delete": lambda store: store.delete([KEY]),
    "folders": lambda store: store.folders(),
    "objects": lambda store: list(store.objects("orders")),
}


def fault_of(request: str, store: ObjectStore) -> str:
    with pytest.raises(StoreFault) as raised:
        REQUESTS[request](store)
    assert type(raised.value) is StoreFault
    return raised.value.message
