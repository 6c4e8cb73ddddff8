"""A cause and its remedies, as JSON."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final, Literal, TypedDict

from logctl.admin.listings.wording import with_noun
from logctl.admin.plugins import plugins
from logctl.common.advice import Command

_DECLARED: Final = [kind for plugin in plugins() if plugin.check for kind in plugin.check.cause_kinds]
SERVICE_KINDS: Final = ("service-down", "service-problem", *_DECLARED, "service-unchecked")
KINDS: Final = (
    "broker-down",
    "quorum-at-risk",
    "disk-filling",
    "transaction-hanging",
    "transaction-open",
    "change-abandoned",
    "group-losing-records",
    "group-stalled",
    "group-window-full",
    "group-not-ready",
    "group-offsets-expiring",
    "group-dead-letters",
    "group-gave-up",
    "group-stopped",
    "group-redelivering",
    "group-falling-behind",
    "group-unsubscribed",
    "topic-silent",
    "uncompacted-log",
    "tier-misconfigured",
    "tier-failing",
    "tier-behind",
    "certificate-expiring",
    "throttle-left",
    "other",
    *SERVICE_KINDS,
    "uneven-brokers",
    "not-permitted",
)
"""In the order in which causes of equal severity are listed."""
if TYPE_CHECKING:
    Kind = str
else:
    Kind = Literal[KINDS]  # for the JSON schema
Level = Literal["critical", "warning", "info"]
LEVELS: Final[tuple[Level, ...]] = ("critical", "warning", "info")
UNDO: Final = "audit undo"
SHOW_HISTORY: Final = "show the group's history"
UNCHECKED_MARK: Final = " (unchecked)"


class RecordPosition(TypedDict):
    topic: str
    partition: int
    offset: int


class Remedy(TypedDict):
    label: str
    command: Annotated[str, "the command line of the suggested fix, with the options that selected the cluster"]
    change: Annotated[
        str | None,
        "the cluster change that the suggested fix makes, as a command name such as 'node start'; null if none",
    ]
    arguments: Annotated[
        dict[str, Any], "arguments of the suggested fix's command, by name; the user must supply each null argument"
    ]
    record: Annotated[
        RecordPosition | None,
        "topic, partition and offset of a group's next unread record, if this remedy prints that record; else null",
    ]


class Cause(TypedDict):
    name: Annotated[str, "identifier of the root cause; stays the same from one health report to the next"]
    kind: Kind
    severity: Level
    subject: Annotated[str, "the unhealthy resource, such as 'broker 2', 'group fraud' or 'cluster'"]
    title: str
    detail: str
    since_ms: Annotated[int | None, "when the fault began, in ms since 1970; null: unknown"]
    may_be_older: Annotated[bool, "the fault may have begun before since_ms, where the known past ends"]
    expires_ms: Annotated[int | None, "when a group's offsets may expire, in ms since 1970; null for other causes"]
    effects: Annotated[list[str], "symptoms of the problem: the health findings that result from it"]
    hint: Annotated[str, "advice on fixing the problem by hand"]
    remedies: Annotated[list[Remedy], "commands that help to fix the problem, the best first"]
    extent: Annotated[int, "a number that rises when the fault spreads, such as the count of affected partitions"]
    extent_text: Annotated[str, "the size of a group's fault, such as 'lag 4,452'; empty for other causes"]
    muted_until_ms: Annotated[int | None, "when the cause's mute ends, in ms since 1970; null: not muted"]
    unchecked_since_ms: Annotated[
        int | None, "since when the data behind this cause could not be read, in ms since 1970; null: checked"
    ]
    quiet_until_ms: Annotated[
        int | None, "until when a new group's standstill is only a note, in ms since 1970; null: no such wait"
    ]


def cause(
    kind: Kind,
    severity: Level,
    subject: str,
    title: str,
    detail: str,
    *,
    hint: str = "",
    effects: Iterable[str] = (),
    remedies: Iterable[Remedy] = (),
    since_ms: int | None = None,
    expires_ms: int | None = None,
    variant: str = "",
    extent: int = 1,
    extent_text: str = "",
) -> Cause:
    """`variant` distinguishes causes of the same kind and subject."""
    return {
        "name": " ".join(filter(None, (kind, subject, variant))),
        "kind": kind,
        "severity": severity,
        "subject": subject,
        "title": title,
        "detail": detail,
        "since_ms": since_ms,
        "may_be_older": False,
        "expires_ms": expires_ms,
        "effects": list(effects),
        "hint": hint,
        "remedies": list(remedies),
        "extent": extent,
        "extent_text": extent_text,
        "muted_until_ms": None,
        "unchecked_since_ms": None,
        "quiet_until_ms": None,
    }


def is_unchecked(cause: Mapping[str, Any]) -> bool:
    """Return whether the cause reports unread data, or is a last known warning."""
    return bool(cause.get("unchecked_since_ms"))


def needs_attention(cause: Cause) -> bool:
    """Return whether the cause is neither a note nor muted."""
    return cause["severity"] != "info" and not cause["muted_until_ms"]


def change_remedy(label: str, change: str, **arguments: Any) -> Remedy:
    """A remedy that makes a registered change, such as 'node start'."""
    from logctl.admin.changes.registry import find

    command = find(*change.split(" ", 1)).advised(arguments).line
    return {"label": label, "command": command, "change": change, "arguments": arguments, "record": None}


def set_aside_remedy(topic: str, partition: int, offset: int) -> Remedy:
    """Return the remedy that keeps a record which is to be skipped, in a form that --to-origin can send back."""
    target, offsets = f"{topic[:245]}-dlt", f"{partition}:{offset}-{offset + 1}"
    label = f"before skipping, copy the record to topic {target}"
    return change_remedy(
        label, "record copy", source=topic, target=target, offsets=offsets, origin_headers=True, create=True
    )


def start_remedy(label: str, node_ids: Sequence[int], data: str | None = None) -> Remedy:
    """Without --detach the shell would run a node of the default data folder in the foreground."""
    remedy = change_remedy(label, "node start", nodes=list(node_ids), **({"data": data} if data else {}))
    return {
        **remedy,
        "command": Command(t"node start {list(node_ids)} {['--data', data] if data else []} --detach").line,
    }


def read_remedy(label: str, words: Sequence[str], record: RecordPosition | None = None) -> Remedy:
    """A remedy that only shows data, or that has no form in the dashboard. `words` follow `logctl`."""
    command = Command(t"{list(words)}").line
    return {"label": label, "command": command, "change": None, "arguments": {}, "record": record}


def undo_remedy(label: str, plan_id: str) -> Remedy:
    """A remedy that undoes a plan of the journal. An undo is no registered change, and has no form."""
    return {**read_remedy(label, ["audit", "undo", plan_id]), "change": UNDO, "arguments": {"plan_id": plan_id}}


def undone_plan(remedy: Mapping[str, Any]) -> str | None:
    """Return the id of the plan that a remedy undoes."""
    return remedy["arguments"]["plan_id"] if remedy["change"] == UNDO else None


def brokers_text(ids: Iterable[int]) -> str:
    """'broker 2', 'brokers 1, 2, 3'."""
    ordered = sorted(ids)
    return with_noun("broker", ordered, 5)


def positional(name: str) -> list[str]:
    """Return the words that give a name as a command's last argument, also if the name starts with a dash."""
    return ["--", name] if name.startswith("-") else [name]
