"""Selects plans of the journal by state, resource, author and time."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from typing import Final

from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.history import STATES, JournalledPlan
from logctl.client.deadline import now_ms
from logctl.common.errors import UsageError
from logctl.common.patterns import matches

_NAME_IN: Final = {
    "topic": {
        **dict.fromkeys(("topic", "compaction", "copy", "tier"), "(.+)"),
        **dict.fromkeys(("partition", "log", "replicas", "replica-dir", "move"), "([^:]+):.*"),
        "open-transaction": r"(.+)-\d+@.*",
    },
    "group": {"group": "(.+)", "member": ".+? of group (.+)"},
}
"""By the kind of a changed resource, where its name has the name of a topic or group."""


class HistoryFilter:
    """A plan must match each given argument, and one of that argument's values. Names may be patterns. Raises
    UsageError for a wrong argument."""

    def __init__(
        self,
        *,
        states: Sequence[str] = (),
        topics: Sequence[str] = (),
        groups: Sequence[str] = (),
        resources: Sequence[str] = (),
        authors: Sequence[str] = (),
        since: str | None = None,
        until: str | None = None,
    ) -> None:
        if unknown := [state for state in states if state not in STATES]:
            message = f"--state: {unknown[0]!r} is not a state of a change in the audit journal"
            raise UsageError(message, f"choose from: {', '.join(STATES)}")
        self._states, self._authors = states, authors
        self._patterns = {"topic": topics, "group": groups, "resource": resources}
        for option, values in {**self._patterns, "author": authors}.items():
            if "" in values:
                raise UsageError(f"the value of --{option} is empty", f"give a name, or leave --{option} out")
        self._period_ms = None if since is None and until is None else _period_ms(since, until)

    def accepts(self, record: JournalledPlan) -> bool:
        return (
            (not self._states or record.state in self._states)
            and (not self._authors or any(matches(name, self._authors) for name in _authors(record)))
            and (self._period_ms is None or _ran_within(record, self._period_ms))
            and all(
                any(_concerns(resource, noun, patterns) for resource in _resources(record))
                for noun, patterns in self._patterns.items()
                if patterns
            )
        )


def _period_ms(since: str | None, until: str | None) -> range:
    from logctl.admin.listings.period import period_bounds_ms

    since_ms, until_ms = period_bounds_ms(since, until, now_ms())
    period_ms = range(since_ms or 0, 1 << 62 if until_ms is None else until_ms)
    if not period_ms:
        raise UsageError("--since must lie before --until", "write the earlier time first, as in --since 3h --until 2h")
    return period_ms


def _ran_within(record: JournalledPlan, period_ms: range) -> bool:
    try:
        first_ms, last_ms = (datetime.fromisoformat(at).timestamp() * 1000 for at in (record.at, record.changed_at))
    except ValueError, OverflowError:
        return False
    return first_ms <= period_ms.stop and (record.running or last_ms >= period_ms.start)


def _authors(record: JournalledPlan) -> Iterator[str]:
    """Yield the names of the users who began or resumed the plan: with the host, without it, and before sudo."""
    if record.login:
        yield from (record.login, f"{record.by} as {record.login}")
    for author in (record.by, *record.resumed_by):
        login, _, caller = author.removesuffix(")").partition(" (sudo of ")
        yield from (author, login, login.rpartition("@")[0], caller or login)


def _resources(record: JournalledPlan) -> Iterator[Resource]:
    with suppress(LookupError, TypeError):
        yield from (Resource(str(change["kind"]), str(change["name"])) for change in record.document["changes"])


def _concerns(resource: Resource, noun: str, patterns: Sequence[str]) -> bool:
    """Return whether the changed resource is, or belongs to, a topic, group or any resource with a matching name."""
    kind, name = resource
    if noun == "resource":
        texts = (str(resource), f"{kind} {name}", kind, name, *re.split(r"[\s=:,@/]+", name))
        return any(matches(text, patterns) for text in texts)
    if kind == "acl" and (acl := re.search(rf' on {noun} (prefix )?"?(.+?)"?( from \S+)?$', name)):
        is_covered = any(pattern.startswith(acl[2]) for pattern in patterns) if acl[1] else acl[2] == "*"
        return is_covered or matches(acl[2], patterns)
    owner = re.fullmatch(_NAME_IN[noun][kind], name) if kind in _NAME_IN[noun] else None
    return owner is not None and matches(owner[1], patterns)
