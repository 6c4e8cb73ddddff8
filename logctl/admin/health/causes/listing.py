"""The health of a cluster as front ends show it: causes and findings."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final, Literal, TypedDict

from logctl.admin.health.causes.merging import split_retired, with_groups_merged, without_repeats
from logctl.admin.health.causes.model import Cause, is_unchecked, needs_attention
from logctl.admin.listings.cells import plain_cell, subject_text
from logctl.admin.listings.columns import USEFUL, Column, plain
from logctl.admin.listings.listing import Listing, Nested, OfCluster, View
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import iso_time
from logctl.admin.listings.wording import counted

if TYPE_CHECKING:
    from logctl.admin.health.findings import HealthFinding
    from logctl.admin.health.monitor import HealthReport

_INFO_CHECKS: Final = {
    "throttle-left": "forgotten-throttles",
    "certificate-expiring": "expiring-certificates",
    "transaction-open": "open-transactions",
    "transaction-hanging": "open-transactions",
    "uneven-brokers": "no-preferred-leader",
}
"""Kind of cause -> the check whose findings it lists at any severity."""
_NOTES_SHOWN: Final = 3


class FoundFault(TypedDict):
    severity: Literal["critical", "warning", "info"]
    check: Annotated[str, "name of the health check that reported the finding"]
    subject: Annotated[str, "the resource that the finding is about: 'topic orders', 'broker 2', 'cluster'"]
    sentence: str
    hint: str


class StopObstacle(TypedDict):
    kind: Annotated[str, "the `check` of the finding at the same place in `findings`"]
    verdict: Annotated[str, "wait, never or unknown"]
    partitions: Annotated[dict[str, int], "number of affected partitions, by topic"]


class StopAnswer(TypedDict):
    nodes: list[int]
    verdict: Annotated[
        Literal["safe", "wait", "never", "unknown"],
        "wait: unsafe until nodes have returned or caught up; never: unsafe with these replicas, settings and voters",
    ]
    obstacles: list[StopObstacle]


class Health(TypedDict):
    name: Annotated[str, "the cluster's id"]
    verdict: Literal["healthy", "degraded", "critical"]
    brokers: int
    topics: int
    partitions: int
    checks: Annotated[list[str], "names of the health checks that ran"]
    findings: Annotated[
        list[FoundFault], "the problems found, most severe first; those of severity 'info' leave the cluster healthy"
    ]
    causes: Annotated[
        list[Cause], "root causes of cluster and consumer group problems; they do not affect the health verdict"
    ]
    muted: Annotated[int, "number of causes that are muted"]
    observed_since_ms: Annotated[
        int | None, "the first earlier round that this report builds on, in ms since 1970; null: there is none"
    ]
    without: Annotated[StopAnswer | None, "whether the nodes of --without can stop; null without that option"]


HEALTH = Listing(
    "clusters",
    Health,
    (
        plain("SEVERITY", "severity"),
        plain("CHECK", "check", spare=USEFUL),
        Column("SUBJECT", lambda finding: subject_text(finding["subject"]), value=lambda finding: finding["subject"]),
        plain("FINDING", "sentence", prose=True),
        plain("HINT", "hint", wide=True, prose=True),
    ),
    Nested(
        "findings",
        "CLUSTER",
        lambda item: _health_headline(item),
        (
            plain("VERDICT", "verdict"),
            plain("BROKERS", "brokers"),
            plain("TOPICS", "topics"),
            plain("PARTITIONS", "partitions"),
            plain("CHECKS", "checks"),
            plain("MUTED", "muted"),
            Column("WITHOUT", lambda item: item["without"] and plain_cell(item["without"]["nodes"])),
            Column("STOP", lambda item: item["without"] and item["without"]["verdict"]),
        ),
    ),
    OfCluster,
)


def health_item(
    report: HealthReport, names: list[str], causes: Sequence[Cause] = (), observed_ms: int | None = None
) -> Health:
    view = report.view
    return {
        "name": view.cluster_id or "",
        "verdict": report.verdict,  # type: ignore[typeddict-item]
        "brokers": len(view.brokers),
        "topics": len(view.topics),
        "partitions": sum(len(topic.partitions) for topic in view.topics.values()),
        "checks": names,
        "findings": [
            {
                "severity": one.severity.value,
                "check": one.check,
                "subject": one.subject,
                "sentence": one.sentence,
                "hint": one.hint,
            }
            for one in report.findings
        ],
        "causes": list(causes),
        "muted": sum(cause["muted_until_ms"] is not None for cause in causes),
        "observed_since_ms": observed_ms,
        "without": None,
    }


def cause_summary(cause: Cause) -> str:
    """Return the title and the detail in one line, or only the detail if its first clause repeats the title."""
    title, detail = cause["title"], cause["detail"]
    if not detail:
        return title
    return detail if title.endswith(detail.partition(",")[0]) else f"{title}; {detail}"


def repeats_finding(cause: Cause, findings: Sequence[FoundFault]) -> bool:
    """Return whether the cause only quotes one of the findings, or rewords the finding of a leftover throttle."""
    if cause["kind"] == "throttle-left":
        return bool(cause["effects"])  # a leftover quota is of this kind too, but has no finding
    return any(cause["detail"].endswith(finding["sentence"]) for finding in findings)


def folded(view: View, findings: Sequence[HealthFinding]) -> View:
    """Return the view whose plain table has only the information that no cause lists as an effect, and no check
    that was not permitted. Checks that the cluster does not offer are one note. `findings`: those from which the view's
    item was made."""
    from logctl.admin.health.partition_checks import SpareCode

    unoffered = list(dict.fromkeys(finding.check for finding in findings if finding.is_not_offered))
    sentence = f"this cluster does not offer {counted(len(unoffered), 'health check')}: {', '.join(unoffered)}"
    note = FoundFault(severity="info", check="-", subject="cluster", sentence=sentence, hint="")

    def without_cause(item: Mapping[str, Any]) -> list[FoundFault]:
        covered = {_INFO_CHECKS.get(cause["kind"]) for cause in item["causes"] if cause["effects"]}
        return [
            fault
            for fault, finding in zip(item["findings"], findings, strict=True)
            if not (finding.serious or finding.missing_right or finding.is_not_offered or finding.check in covered)
            and finding.code is not SpareCode.ALL_NEEDED
        ] + ([note] if unoffered else [])

    def brief(item: Mapping[str, Any]) -> str | None:
        return _brief_text(item, without_cause(item)) if item["verdict"] == "healthy" else None

    return view._replace(nested=view.nested and view.nested._replace(beside_headline=without_cause, brief=brief))


def _shown_causes(item: Mapping[str, Any]) -> tuple[list[Cause], list[str]]:
    causes, retired = split_retired([cause for cause in item["causes"] if not cause["muted_until_ms"]])
    return list(without_repeats(with_groups_merged(map(_dated, causes)))), retired


def _dated(cause: Cause) -> Cause:
    """Return a group's cause with its beginning in the detail."""
    if not (cause["kind"].startswith("group-") and cause["since_ms"]):
        return cause
    since = f"{iso_time(cause['since_ms'])[:16]}Z{' or earlier' if cause['may_be_older'] else ''}"
    return {**cause, "detail": f"{cause['detail']}; since {since}"}


def _health_headline(item: Mapping[str, Any]) -> str:
    lines = [_verdict_line(item)]
    causes, retired = _shown_causes(item)
    lines += (line for cause in causes for line in _cause_lines(cause))
    lines += (line for note in retired for line in ("", f"info: {note}"))
    lines += (line for cause in item["causes"] if cause["muted_until_ms"] for line in ("", f"muted: {cause['title']}"))
    return "".join(neutral(line) + "\n" for line in lines) + ("\n" if item["causes"] and item["findings"] else "")


def _brief_text(item: Mapping[str, Any], findings: Sequence[FoundFault]) -> str:
    """Return the verdict, a line for each of the first notes, and the warnings in full."""
    causes, retired = _shown_causes(item)
    notes = [cause["title"] for cause in causes if cause["severity"] == "info"] + retired
    for check in dict.fromkeys(finding["check"] for finding in findings):
        first, *others = (finding for finding in findings if finding["check"] == check)
        subject = "" if first["subject"] == "cluster" else f"{subject_text(first['subject'])}: "
        notes.append(subject + first["sentence"] + (f" (and {len(others):,} similar)" if others else ""))
    lines = [_verdict_line(item), *(f"note: {note}" for note in notes[:_NOTES_SHOWN])]
    if notes:
        hidden = len(notes) - _NOTES_SHOWN
        lines.append("add -o wide for details" + (f" and {counted(hidden, 'more note')}" if hidden > 0 else ""))
    lines += (line for cause in causes if cause["severity"] != "info" for line in _cause_lines(cause))
    return "".join(neutral(line) + "\n" for line in lines)


def _verdict_line(item: Mapping[str, Any]) -> str:
    """Return the first line, which never says "healthy" beside a problem."""
    size = f"{counted(item['brokers'], 'broker')}, {counted(item['topics'], 'topic')}"
    muted = f", {counted(item['muted'], 'muted cause')}" if item["muted"] else ""
    denied = sum(len(cause["effects"]) for cause in item["causes"] if cause["kind"] == "not-permitted")
    left_out = f" ({denied:,} not permitted)" if denied else ""
    figures = f"{size}, {counted(len(item['checks']), 'check')}{left_out}{muted}"
    has_gaps = item["verdict"] == "healthy" and any(map(is_unchecked, item["causes"]))
    status = "partly unchecked" if has_gaps else item["verdict"]
    count = sum(map(needs_attention, item["causes"]))
    if count and status == "healthy":
        return f"cluster {item['name']} needs attention: {figures}; {counted(count, 'problem')}"
    attention = f"; {counted(count, 'problem')} {'needs' if count == 1 else 'need'} attention" if count else ""
    return f"cluster {item['name']} is {status}: {figures}{attention}"


def _cause_lines(cause: Cause) -> Iterator[str]:
    yield ""
    yield f"{cause['severity']}: {cause['title']}"
    yield f"  {cause['detail']}"
    yield from (f"  - {effect}" for effect in cause["effects"])
    if quiet_until_ms := cause.get("quiet_until_ms"):
        yield f"  the group may be in its first cycle; a warning follows after {iso_time(quiet_until_ms)[:19]}Z"
    if cause["hint"]:
        yield f"  hint: {cause['hint']}"
    yield from (f"  {remedy['label']}: {remedy['command']}" for remedy in cause["remedies"])
