"""Which views of `logctl dash --demo` need which parts of `features.py`."""

from __future__ import annotations

from typing import Final, NamedTuple

EVERY_VIEW: Final = "*"


class DemoPart(NamedTuple):
    """`name`: of the method of `DemoFeatures` that adds the part. Opening one of the `views` starts the part."""

    name: str
    label: str
    views: tuple[str, ...]


PARTS: Final = (
    DemoPart("packing", "a share group", ("groups",)),
    DemoPart("transactions", "a transactional producer", ("transactions",)),
    DemoPart("tier", "a tiered topic", ("tiers",)),
    DemoPart("access", "users and ACLs", ("acls", "users", "topic-acls")),
    DemoPart("registry", "a schema registry", ("subjects",)),
    DemoPart("sql", "a continuous query", ("queries",)),
    DemoPart("mirror", "a second cluster and a mirror", ("mirrors", "contexts")),
)
