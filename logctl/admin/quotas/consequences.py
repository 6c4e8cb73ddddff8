"""Whom a changed quota limits, which other quotas it replaces or yields to, and its total over the brokers."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import chain
from typing import Any, Final

from logctl.admin.acls.principals import unknown_users
from logctl.admin.changes.consequence import Consequence, Severity, note, warning
from logctl.admin.changes.direct import is_direct
from logctl.admin.changes.events import Remains
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names, with_letters
from logctl.admin.quotas.quota_check import QuotaCheck
from logctl.admin.quotas.quota_reach import UNNAMED, QuotaLimits
from logctl.admin.quotas.quotas import (
    LIMITS,
    Subject,
    change_quota,
    in_order,
    limit_text,
    list_quotas,
    observe_quotas,
    subject_from,
)
from logctl.common.advice import Command
from logctl.security.quotas import CLIENT_ID, IP, USER, QuotaEntity, address, client, normalized, precedence

QUOTA_UNUSED: Final = "quota-unused"
_SHOWN: Final = 5
_ABSENCES_SHOWN: Final = 3
_NOUNS: Final = {USER: "user", CLIENT_ID: "client id", IP: "IP address"}

_Changes = dict[Subject, dict[str, float | None]]


def quota_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the scope of each changed quota among the quotas that the plan leaves, and the clients that it slows."""
    if not (changed := _changes(plan)):
        return
    quotas = _quotas_after(changed, session)
    brokers = len(session.cluster.refresh(session.deadline).brokers)
    limited = [subject for subject, limits in changed.items() if any(limits.values())]
    yield from (_of_all_producers(subject) for subject in limited if _limits_all_producers(subject, changed[subject]))
    check = QuotaCheck(session, changed, quotas)
    yield from _obstacles(plan, check, changed)
    shown = list(changed)[: plan.list_limit(_SHOWN)]
    is_alone = len(changed) == 1 and not plan.state_files
    for subject in shown:
        rows = quota_rows(subject, changed[subject], quotas, brokers, is_alone=is_alone)
        yield from (row for row in rows if row.fields.get("limit") not in check.ineffective(subject))
    if rest := [str(subject) for subject in list(changed)[len(shown) :]]:
        names = join_names(map(with_letters, rest))
        yield note("more-quotas-changed", f"the plan also changes the quotas of {names}", entities=rest)
    users = [name for subject in limited for kind, name in subject.parts if kind == USER and name is not None]
    yield from unknown_users(plan, session, users)
    traffic = _declared_traffic(check, shown) if plan.state_files else check.traffic(shown)
    yield from chain(check.stopped_consumers(), traffic, check.absences(changed)[: plan.list_limit(_ABSENCES_SHOWN)])


def _obstacles(plan: Plan, check: QuotaCheck, changed: _Changes) -> Iterator[Consequence]:
    """Yield the quotas that limit no client. That misses the aim only of a command that sets this one quota."""
    is_aim = is_direct(plan, "quota") and len(changed) == 1
    return (entry if is_aim else entry._replace(kind=QUOTA_UNUSED) for entry in check.obstacles.values())


def _declared_traffic(check: QuotaCheck, subjects: list[Subject]) -> Iterator[Consequence]:
    """Yield the traffic rows for state files. Their command states no quota, so each slowed client is a warning."""
    for row in check.traffic(subjects):
        entity = row.fields.get("entity")
        named = row._replace(message=f"{entity}: {row.message}") if entity and row.label else row
        if row.kind == "quota-slows":
            yield named._replace(severity=Severity.WARNING)
        else:
            yield named


def check_quotas(plan: Plan, session: Session) -> Iterator[Remains]:
    """Yield why a quota that was asked for limits no client, or stops a consumer. An absent client is only noted."""
    asked = _changes(plan, plan.aims.get("quota", {}).get("quotas", ()))
    if not any(any(limits.values()) for limits in asked.values()):
        return
    check = QuotaCheck(session, asked, _quotas_after(asked, session))
    yield from map(Remains, _obstacles(plan, check, asked))
    absences = check.absences(_changes(plan) if plan.state_files else asked)[: plan.list_limit(_ABSENCES_SHOWN)]
    previewed = {entry.kind for entry in plan.consequences}
    for entry in (entry for entry in chain(check.stopped_consumers(), absences) if entry.kind not in previewed):
        if entry.severity is Severity.WARNING:
            yield Remains(entry)
        else:
            session.front_end.note(entry.message)


def _changes(plan: Plan, others: Iterable[Mapping[str, Any]] = ()) -> _Changes:
    changed: _Changes = {}
    for arguments in (*others, *(step.arguments for step in plan.steps if step.action == "quota.change")):
        changed.setdefault(subject_from(arguments["entity"]), {}).update(arguments["limits"])
    return changed


def _quotas_after(changed: _Changes, session: Session) -> QuotaLimits:
    quotas = {quota.subject: quota.limits for quota in list_quotas(session.cluster, session.deadline)}
    for subject, limits in changed.items():
        merged = {**quotas.get(subject, {}), **limits}
        quotas[subject] = {key: value for key, value in merged.items() if value is not None}
    return quotas


def quota_rows(
    subject: Subject, limits: Mapping[str, float | None], quotas: QuotaLimits, brokers: int, *, is_alone: bool = True
) -> Iterator[Consequence]:
    """Yield the rows of one changed quota. `quotas`: all quotas after the change. `is_alone`: the command names only
    this quota, so the rows need not name their quota."""

    def row(kind: str, label: str, message: str, **fields: Any) -> Consequence:
        text = message if is_alone else f"{with_letters(str(subject))}: {message}"
        return Consequence(kind, Severity.NOTE, text, {"entity": str(subject), **fields}, label=label)

    yield row("quota-scope", "Applies to", _scope_text(subject))
    for key, value in limits.items():
        winners, losers = _rivals(subject, key, quotas)
        lower = {str(other): quotas[other][key] for other in losers}
        if value is None:
            text = _others_text(losers, key, quotas) or f"no {key} limit"
            if losers and not _includes(losers[-1], subject):
                text += "; otherwise no limit"
            yield row("quota-fallback", "Then applies", text, limit=key, quotas=lower)
            continue
        if losers:
            yield row("quota-replaces", "Replaces", _others_text(losers, key, quotas), limit=key, quotas=lower)
        if winners:
            higher = {str(other): quotas[other][key] for other in winners}
            text = _others_text(winners, key, quotas)
            yield row("quota-overridden", "Yields to", text, limit=key, quotas=higher)
        if brokers > 1 and key in LIMITS and LIMITS[key].each == "per broker":
            text = f"{key} up to {limit_text(key, value * brokers)} on {counted(brokers, 'broker')}"
            yield row("quota-total", "In all", text, limit=key, total=value * brokers, brokers=brokers)


def _scope_text(subject: Subject) -> str:
    named = " and ".join(f"{_NOUNS.get(kind, kind)} {name}" for kind, name in subject.parts if name is not None)
    defaults = " and ".join(_NOUNS.get(kind, kind) for kind, name in subject.parts if name is None)
    if defaults:
        return f"each {defaults} separately" + (f" of {named}" if named else "")
    return f"all {'connections from' if subject.is_address else 'clients of'} {named} together"


def _rivals(subject: Subject, key: str, quotas: QuotaLimits) -> tuple[list[Subject], list[Subject]]:
    """Return the quotas with this limit that share clients with the subject: those that win over it, and those that
    would apply without it, the strongest first."""
    rivals = [other for other, limits in quotas.items() if key in limits and other != subject]
    rivals = sorted((other for other in rivals if _overlap(subject, other)), key=_rank)
    losers = [other for other in rivals if _rank(other) > _rank(subject)]
    last = next((place for place, other in enumerate(losers) if _includes(other, subject)), len(losers))
    return [other for other in rivals if _rank(other) < _rank(subject)], losers[: last + 1]


def _names(subject: Subject) -> dict[str, str]:
    return {kind: name for kind, name in normalized(subject.parts) if name is not None}


def _overlap(first: Subject, second: Subject) -> bool:
    """Return whether a client can match both subjects."""
    return all(_names(second).get(kind, name) == name for kind, name in _names(first).items())


def _includes(outer: Subject, inner: Subject) -> bool:
    """Return whether every client of `inner` matches `outer`."""
    return _names(outer).items() <= _names(inner).items()


def _rank(subject: Subject) -> int:
    """Return the subject's place in the order of precedence; the lowest wins."""
    names = address(UNNAMED) if subject.is_address else client(UNNAMED, UNNAMED)
    shape: QuotaEntity = tuple((kind, None if name is None else UNNAMED) for kind, name in subject.parts)
    order = [in_order(entity) for entity in precedence(names)]
    return order.index(shape) if shape in order else len(order)


def _others_text(others: list[Subject], key: str, quotas: QuotaLimits) -> str:
    limits = join_names(f"{other.phrase} ({limit_text(key, quotas[other][key])})" for other in others)
    return limits and f"{key} of {limits}"


def _limits_all_producers(subject: Subject, limits: Mapping[str, float | None]) -> bool:
    return bool(limits.get("producer_byte_rate")) and not _names(subject)


def _of_all_producers(subject: Subject) -> Consequence:
    flags = [f"--{kind.removesuffix('-id')}-defaults" for kind, _ in subject.parts]
    return warning(
        "all-producers-limited",
        "this default quota limits ALL producers without a quota of their own, on every topic",
        f"to lift the limit: {Command(t'quota unset producer_byte_rate {flags}').line}",
        entity=str(subject),
    )


QUOTA_KIND: Final = ResourceKind(
    "quota",
    actions=(change_quota,),
    observe=observe_quotas,
    consequences=(quota_consequences,),
    check_aim=check_quotas,
    shown_by="quota list",
)
