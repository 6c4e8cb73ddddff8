"""The journalled changes that may explain a history."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from logctl.admin.changes.history import JournalledPlan

_ONE_CLIENT: Final = re.compile(r"client-id=([\w.-]+)$")


def affected_resources(record: JournalledPlan) -> list[str]:
    """Return the plan's topics, groups and clients, such as 'topic orders'; nothing if the plan may affect others."""
    with suppress(LookupError, TypeError):  # a colleague's entry may be malformed
        affected = {_resource(change["kind"], change["name"]) for change in record.document["changes"]}
        return sorted(affected) if all(affected) else []
    return []


def _resource(kind: str, name: str) -> str:
    if kind == "quota" and (client := _ONE_CLIENT.search(name)):
        return f"client {client[1]}"
    return f"{kind} {name}" if kind in ("topic", "group", "sharing") else ""


def group_filter(group: str, topics: Iterable[str], client_ids: Collection[str]) -> Callable[[str], bool]:
    """Return a test of whether a resource concerns a group. Without known clients, every client does."""
    own = {f"group {group}", *(f"topic {topic}" for topic in topics), *(f"client {name}" for name in client_ids)}
    return lambda resource: resource in own or (resource.startswith("client ") and not client_ids)


def change_text(title: str, state: str, author: str) -> str:
    return f"{title}{'' if state == 'done' else f' ({state})'}, by {author}"


def related_changes(plans: Iterable[JournalledPlan], is_related: Callable[[str], bool]) -> Iterator[tuple[int, str]]:
    """Yield the time in ms and the text of each plan that may affect a related resource."""
    for record in plans:
        if not (resources := affected_resources(record)) or any(map(is_related, resources)):
            with suppress(ValueError):
                at_ms = round(datetime.fromisoformat(record.at).timestamp() * 1000)
                yield at_ms, change_text(record.title, record.state, record.login or record.by)
