"""`mirror verify`: compares a mirror's records and group offsets, and judges them together with the source's account.

The claim is about what the source held when the command began. The positions are read before the logs, so the mirror
may run meanwhile. --timeout limits each wait without progress, and not the whole comparison.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import View
from logctl.admin.listings.wording import counted, join_names
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, LogctlError
from logctl.common.patterns import is_pattern, matches, require_matches
from logctl.services.mirror.admin.account import mirror_account
from logctl.services.mirror.admin.account_report import (
    account_document,
    account_lines,
    deletion_sentence,
    explanation,
    named_items,
)
from logctl.services.mirror.admin.client_effects import client_effects
from logctl.services.mirror.admin.finding import FoundMirror, find_mirror, open_source
from logctl.services.mirror.admin.hidden_topics import may_match
from logctl.services.mirror.admin.partition_progress import SourceLogs, known_partitions, read_source_logs, with_purges
from logctl.services.mirror.admin.verify.groups import GroupCheck, MissingOffset
from logctl.services.mirror.admin.verify.listing import VERIFIED_COPIES, CopyVerdict, VerifiedCopy, not_compared
from logctl.services.mirror.admin.verify.partitions import PartitionVerifier, VerifiedMirror, empty_row, lower
from logctl.services.mirror.admin.verify.spans import CopyMaps
from logctl.services.mirror.admin.verify.tails import CopiedBack, read_copied_back
from logctl.services.mirror.admin.verify.verdict import outcome_of, summed, uncompared_reasons, whole_verdict, worst
from logctl.services.mirror.admin.verify.waiting import is_copying, wait_for_mirror
from logctl.services.mirror.model.account import AccountItem, AccountKind, AccountReason, SourceAccount
from logctl.services.mirror.model.account_records import left_items
from logctl.services.mirror.model.group_rules import original_topic
from logctl.services.mirror.model.other_mirrors import earlier_mirrors

if TYPE_CHECKING:
    from logctl.services.mirror.admin.record_schemas import SchemaIdCheck


class _Verification(NamedTuple):
    """`rows`: by topic. `account`: of the whole source; `judged`: the part of the account that the verdict covers."""

    rows: Mapping[str, Sequence[VerifiedCopy]]
    account: SourceAccount
    judged: SourceAccount
    groups: int
    failures: Mapping[str, LogctlError]


def verify_mirror(
    session: Session, name: str | None, source: str | None, patterns: Sequence[str], *, by_partition: bool, strict: bool
) -> View:
    mirror = find_mirror(session, name)
    with open_source(session, mirror.definition, source) as opened, session.front_end.progress() as show:
        verified = _verify(session, opened, mirror, patterns, show)
        copied = {topic for topic, rows in verified.rows.items() if any(row["equal"] for row in rows)}
        show("measuring the effects on other clients")
        deadline = session.deadline.at_least(session.timeout_s)
        effects = list(client_effects(opened.cluster, session.cluster, mirror.definition, copied, deadline))
    session.deadline.renew()
    totals = [summed(rows) for rows in verified.rows.values()]
    verdict = whole_verdict(verified.judged, (total["verdict"] for total in totals))
    is_blind = any(map(not_compared, totals)) and not any(total["equal"] for total in totals)
    verdict = worst([verdict, "unknown" if verified.failures else "incomplete" if is_blind else "equal"])
    for line in (*_notes(mirror, verified, totals, verdict, patterns), *_earlier_notes(session, mirror, totals)):
        session.front_end.note(line)
    for effect in effects:
        session.front_end.warn(effect.sentence)
    items = [row for rows in verified.rows.values() for row in rows] if by_partition else totals
    view = VERIFIED_COPIES.view(
        items,
        verified.failures,
        verdict=verdict,
        account=account_document(verified.account, mirror.name),
        client_effects=[effect.document() for effect in effects],
    )
    return view._replace(
        outcome=outcome_of(verdict, totals, strict=strict), empty=f"mirror {mirror.name} has no topics"
    )


def _verify(
    session: Session, opened: Session, mirror: FoundMirror, patterns: Sequence[str], show: Callable[[str], None]
) -> _Verification:
    source, target, deadline, left = opened.cluster, session.cluster, session.deadline, left_items(mirror.control)
    maps = CopyMaps(source, target, mirror.definition, deadline)
    known = known_partitions(mirror, maps.positions())
    logs = read_source_logs(source, target, mirror.definition, known, deadline)
    back, account = read_copied_back(source, target, mirror, deadline), mirror_account(session, mirror, opened)
    topics = _compared_topics(opened, mirror, known, logs, account, patterns)

    def is_compared(group: str, topic: str) -> bool:
        is_left = (AccountKind.GROUP, group) in left or (AccountKind.TOPIC, topic) in left
        is_returned = original_topic(mirror.definition, topic) is not None and not patterns
        return (topic in topics or is_returned) and not is_left and topic not in back.topics

    groups = GroupCheck(source, target, mirror, is_compared)
    awaited = {partition: bounds for partition, bounds in logs.bounds.items() if partition[0] in topics}
    control, missing = wait_for_mirror(session, source, mirror, awaited, maps, groups, show)
    mirror = mirror._replace(control=control)
    deadline.renew()
    if is_copying(control) and any(item.is_outstanding for item in account.missing()):
        account = mirror_account(session, mirror, opened)
    offsets: dict[TopicPartition, list[MissingOffset]] = {}
    for offset in missing:
        offsets.setdefault(offset.partition, []).append(offset)
    bounds = with_purges(source, logs, maps.positions(), deadline).bounds
    verified = VerifiedMirror(mirror, maps, bounds, back, offsets, _schema_id_check(session, opened, mirror))
    verifier = PartitionVerifier(source, session, verified, show, sum(map(len, topics.values())))
    rows = {topic: verifier.verify_topic(topic, numbers) for topic, numbers in topics.items()}
    account = _judge_deletions(session, opened, mirror, account, rows)
    judged = _judged(account, patterns, rows, groups, back)
    names = patterns or mirror.definition.topics
    if not any(map(is_pattern, names)) and topics.keys() >= set(names):  # no selected topic can be hidden
        judged = judged._replace(
            unlisted={kind: why for kind, why in judged.unlisted.items() if kind is not AccountKind.TOPIC}
        )
    rows |= _uncompared_rows(mirror, judged, [offset for offset in missing if offset.partition[0] not in topics])
    failures = {**groups.failures, **verifier.failures}
    return _Verification(dict(sorted(rows.items())), account, judged, len(groups.compared), failures)


def _judge_deletions(
    session: Session,
    opened: Session,
    mirror: FoundMirror,
    account: SourceAccount,
    rows: Mapping[str, Sequence[VerifiedCopy]],
) -> SourceAccount:
    """Lower the rows whose records the target has deleted, unless the copy's retention explains that. Returns the
    account, which is read again if it is older than a deletion."""
    deleted = [row for of_topic in rows.values() for row in of_topic if row["expired_on_target"]]
    if {row["topic"] for row in deleted} - {item.name for item in account.with_deletions()}:
        session.deadline.renew()
        account = mirror_account(session, mirror, opened)
    explained = {item.name for item in account.with_deletions() if item.is_by_retention}
    for row in (row for row in deleted if row["topic"] not in explained):
        lower(row, "incomplete", f"{uncompared_reasons(row)}; the copy's retention settings do not explain that")
    return account


def _schema_id_check(session: Session, opened: Session, mirror: FoundMirror) -> SchemaIdCheck | LogctlError | None:
    """Return the comparison of both registries or its error; None if the clusters have no two registries to compare."""
    from logctl.services.mirror.admin.record_schemas import SchemaIdCheck, compares_registries
    from logctl.services.mirror.admin.schemas import mirror_registries

    try:
        if not compares_registries(session, opened, mirror):
            return None
        registries = mirror_registries(opened, session, Deadline(session.timeout_s, whole=session.deadline))
        return SchemaIdCheck(*registries, opened.target)
    except Cancelled:
        raise
    except LogctlError as error:
        return error
    finally:
        session.deadline.renew()


def _uncompared_rows(
    mirror: FoundMirror, account: SourceAccount, missing: Sequence[MissingOffset]
) -> dict[str, list[VerifiedCopy]]:
    """Return a row for each topic that is left behind, and for each copy of a target's topic with `missing` offsets."""
    rows = {
        item.name: lower(empty_row(mirror, item.name, None), "incomplete", f"left behind: {explanation(item)[0]}")
        for item in account.missing()
        if item.kind is AccountKind.TOPIC
    }
    for group, (topic, _), problem, _ in missing:
        row = rows.setdefault(topic, empty_row(mirror, topic, None))
        lower(row, "incomplete", problem)["unmoved_groups"].append(group)
    return {topic: [row] for topic, row in rows.items()}


def _compared_topics(
    source: Session,
    mirror: FoundMirror,
    known: Collection[TopicPartition],
    logs: SourceLogs,
    account: SourceAccount,
    patterns: Sequence[str],
) -> Mapping[str, Sequence[int]]:
    """Return the partitions that the mirror copies or should copy, by topic. Raises for a pattern without a match."""
    partitions = {*known, *logs.bounds, *((topic, 0) for topic in logs.failures)}
    items = [item for item in account.items if item.kind is AccountKind.TOPIC]
    uncopied = {item.name for item in items if item.reason is not None and not item.is_outstanding}
    names = {topic for topic, _ in partitions} | {item.name for item in items if item.is_missing}
    hint = f"list the mirror's topics with {Command(t'mirror status {mirror.name}')}"
    for sentence in require_matches(patterns, names, f"topic of mirror {mirror.name}", hint=hint):
        source.cluster.warn_operator(sentence)
    topics = by_topic(sorted(partition for partition in partitions if partition[0] not in uncopied))
    return {topic: numbers for topic, numbers in topics.items() if not patterns or matches(topic, patterns)}


def _judged(
    account: SourceAccount, patterns: Sequence[str], compared: Collection[str], groups: GroupCheck, back: CopiedBack
) -> SourceAccount:
    """Return the account without what --topic leaves out, and without what a failback has brought to the source.
    The `compared` topics and the followed groups are judged by the rows."""

    def is_judged(item: AccountItem) -> bool:
        is_topic = item.kind is AccountKind.TOPIC
        if item.reason is AccountReason.AFTER_FAILOVER and is_topic and item.name in back.topics:
            return False
        if item.reason is AccountReason.HIDDEN and is_pattern(item.name) and patterns:
            return may_match(item.name.removesuffix("*"), patterns)
        if item.reason is AccountReason.UNREAD_DELETED:
            return item.name in groups.compared
        if is_topic:
            return item.name not in compared and (not patterns or matches(item.name, patterns))
        if item.reason is AccountReason.TOPICS_LEFT_BEHIND:
            return not patterns or any(matches(topic, patterns) for topic in item.uncopied_topics)
        return item.name not in groups.followed

    return account._replace(items=tuple(filter(is_judged, account.items)))


def _notes(
    mirror: FoundMirror,
    verified: _Verification,
    totals: Sequence[VerifiedCopy],
    verdict: CopyVerdict,
    patterns: Sequence[str],
) -> Iterator[str]:
    records = sum(total["equal"] + total["different"] for total in totals)
    unmoved = sorted({group for total in totals for group in total["unmoved_groups"]})
    parts = [f"compared {counted(records, 'record')} and the offsets of {counted(verified.groups, 'group')}"]
    parts += [f"the target lacks offsets of {join_names(unmoved, 10)}"] if unmoved else []
    if missing := verified.judged.missing():
        parts.append(f"left behind: {named_items(missing, 5)}")
    if topics := [item for item in verified.account.with_deletions() if item.name in verified.rows]:
        parts.append(deletion_sentence(topics))
    if others := [item for item in verified.judged.items if item.reason is AccountReason.OTHER_MIRROR]:
        parts.append(f"not compared, because another mirror copies them: {named_items(others, 5)}")
    hidden = [f"{kind}s" for kind in (AccountKind.TOPIC, AccountKind.GROUP) if kind in verified.judged.unlisted]
    parts += [f"the source may have further {' and '.join(hidden)}, which it did not list"] if hidden else []
    yield from account_lines(verified.account, str(Command(t"mirror account {mirror.name}")))
    scope = f", only --topic {join_names(patterns)}" if patterns else ""
    yield f"mirror {mirror.name}{scope}: {verdict}; {'; '.join(parts)}"


def _earlier_notes(session: Session, mirror: FoundMirror, totals: Sequence[VerifiedCopy]) -> Iterator[str]:
    """Yield a note for each earlier mirror that can compare records which are older than this mirror's maps."""
    older = [total["topic"] for total in totals if total["unmapped"]]
    earlier = earlier_mirrors(session.cluster, mirror.control, session.deadline) if older else {}
    topics: dict[str, list[str]] = {}
    for topic in filter(earlier.__contains__, older):
        topics.setdefault(earlier[topic][0], []).append(topic)
    for name, copied in topics.items():
        command = Command(t"mirror verify {name}")
        yield f"mirror {name} has copied older records of {join_names(copied, 5)}: compare them with {command}"
