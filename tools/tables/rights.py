"""The rights that each request needs, from the table that nodes check requests by."""

from __future__ import annotations

import re
from typing import Final

from logctl.engine.broker.dispatch import SERVED
from logctl.security.acl import Need, need_of
from logctl.wire.api import API

_RIGHT: Final = re.compile(r"([A-Z_]+):([A-Z_]+)")


def requests() -> str:
    needs = {key: need_of(key) for key in sorted(SERVED)}
    rows = [f"| {API[key].name} ({key}) | {_rights(need)} | {_remark(need)} |\n" for key, need in needs.items()]
    return "| Request | Needs | Remark |\n| --- | --- | --- |\n" + "".join(rows)


def _remark(need: Need) -> str:
    """With rights in the words of the second column."""
    return _RIGHT.sub(lambda found: f"`{_word(found[1])}` on {_word(found[2])}", need.remark)


def _rights(need: Need) -> str:
    """'`read` on group and `read` on topic'; alternatives with 'or' between them."""
    if not need.any_of:
        return "nothing"
    return " or ".join(
        " and ".join(f"`{_word(operation.name)}` on {_word(resource.name)}" for operation, resource in rights)
        for rights in need.any_of
    )


def _word(name: str) -> str:
    return name.lower().replace("_", "-")
