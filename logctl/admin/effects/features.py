"""The groups that stop working when the feature of their protocol is switched off."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence, note, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.groups.groups import GroupSelection, served_groups
from logctl.admin.listings.wording import join_names, with_noun

_GROUP_TYPES: Final = {"group.version": "consumer", "share.version": "share", "streams.version": "streams"}


def feature_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield, for each feature that goes to level 0, the groups that use its protocol; only a note if all are empty."""
    disabled = [
        resource.name
        for resource, _, after in plan.changes
        if resource.kind == "feature" and resource.name in _GROUP_TYPES and (after or {}).get("level") == 0
    ]
    if not disabled:
        return
    served = served_groups(session.cluster, GroupSelection(), session.deadline)
    for feature in disabled:
        protocol = _GROUP_TYPES[feature]
        if groups := sorted(group.name for group in served.groups if group.kind.lower() == protocol):
            message = (
                f"without {feature}, Apache Kafka refuses the {protocol} group protocol, which is used by "
                f"{with_noun('group', groups, 5)}"
            )
            advice = "first restart their consumers with group.protocol=classic" if protocol == "consumer" else ""
            advice = advice or "first stop the members of these groups"
            is_used = any(group.name in groups and group.state.lower() != "empty" for group in served.groups)
            yield (warning if is_used else note)("protocol-disabled", message, advice, feature=feature, groups=groups)
    if served.failures:
        yield unknown(f"some brokers did not list their groups, so more groups may need {join_names(disabled)}")
