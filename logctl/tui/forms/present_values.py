"""Reads the present settings of the resources of a form, and words values that differ between the resources."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from typing import TYPE_CHECKING, Final

from logctl.admin.listings.setting_values import readable_value
from logctl.admin.listings.wording import counted, join_names
from logctl.tui.forms.topic_forms import FOREVER

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

NO_LIMIT: Final = {"retention.ms": FOREVER, "retention.bytes": "unlimited"}
"""Setting -> the word for -1."""
UNREAD: Final = "unknown"


def resources_text(kind: str, names: Sequence[str]) -> str:
    """Return 'topic orders', or '2 topics: orders, prices'."""
    return f"{counted(len(names), kind)}: {join_names(names)}" if names[1:] else f"{kind} {names[0]}"


def present_text(kind: str, values: Iterable[str]) -> str:
    """Return 'now 7 d', or 'differs: 7 d (2 topics), 1 d' with the most frequent value first."""
    counts = Counter(values).most_common()
    if len(counts) == 1:
        return f"now {counts[0][0]}"
    parts = [f"{value} ({counted(count, kind)})" if count > 1 else value for value, count in counts]
    return f"differs: {join_names(parts)}"


def present_settings(kind: str, names: Sequence[str], settings: Collection[str], session: Session) -> dict[str, str]:
    """Return the `present_text` of each setting of the named resources. Raises LogctlError."""
    from logctl.client.admin.configs import Entity, describe_each

    entities = [Entity(kind, name) for name in names]
    answers = describe_each(session.cluster, entities, session.deadline, tuple(settings)).answers
    each = [{config.name: config.value for config in answers.get(entity, ())} for entity in entities]
    return {name: present_text(kind, (_value_text(name, values.get(name)) for values in each)) for name in settings}


def _value_text(name: str, value: str | None) -> str:
    if value is None:
        return UNREAD
    return NO_LIMIT[name] if value == "-1" and name in NO_LIMIT else readable_value(name, value) or value or "empty"
