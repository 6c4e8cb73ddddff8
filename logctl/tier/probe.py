"""Checks that a store allows everything that tiered storage does with it."""

from __future__ import annotations

import os
from contextlib import suppress

from logctl.tier.store import ObjectMissing, ObjectStore, StoreFault


def probe(store: ObjectStore) -> None:
    """Write, read, list and delete one small object. Raises StoreFault."""
    folder, data = f"logctl-probe-{os.urandom(8).hex()}", os.urandom(32)
    key, hint = f"{folder}/probe", "Use a remote store with read-after-write consistency"
    store.put(key, [data], len(data))
    try:
        if store.get(key, 1, len(data)) != data[1:] or [one.key for one in store.objects(folder)] != [key]:
            raise StoreFault(f"The remote store {store.url} did not return or list a new test object correctly", hint)
    except BaseException:
        with suppress(StoreFault):
            store.delete([key])
        raise
    store.delete([key])
    with suppress(ObjectMissing):
        store.size(key)
        raise StoreFault(f"The remote store {store.url} still has the test object {key} after its deletion", hint)
