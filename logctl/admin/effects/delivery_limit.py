"""The warning about a delivery limit at which a share group cannot isolate a failing record."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.config_values import same_value
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session

_SETTING: Final = "share.delivery.count.limit"


def delivery_limit_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for each group whose limit becomes 2: its last attempt still delivers whole batches."""
    for (kind, name), _, after in plan.changes:
        if kind == "group" and same_value(_SETTING, "int", ((after or {}).get("configs") or {}).get(_SETTING), "2"):
            message = (
                f"with {_SETTING}=2, a record that crashes its worker makes group {name} also give up the records "
                "that were fetched with it, even if no worker began them"
            )
            advice = "set the limit to 3 or more, so that the last attempt delivers each record alone"
            yield warning("delivery-limit-low", message, advice, group=name)
