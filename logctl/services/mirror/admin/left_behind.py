"""The operator's decision on what a failover leaves behind: the values of --leave, and the refusal without them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from typing import Final, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.events import ExplainedOutcomes, Outcomes
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.client.deadline import now_ms
from logctl.client.names import or_near
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.patterns import matches
from logctl.common.system import shell_words
from logctl.services.mirror.admin.account import source_account
from logctl.services.mirror.admin.account_report import explanation, named_items
from logctl.services.mirror.admin.catch_up import FailoverRefused
from logctl.services.mirror.admin.finding import read_mirror
from logctl.services.mirror.admin.states import left_resource
from logctl.services.mirror.model.account import (
    AccountClass,
    AccountItem,
    AccountKind,
    AccountReason,
    ItemKey,
    SourceAccount,
)
from logctl.services.mirror.model.account_records import account_entries, left_entries, left_items, stored_account
from logctl.services.mirror.model.control import ControlWriter
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.service_selection import is_local_state

_EXCLUDE: Final = {AccountKind.TOPIC: "--exclude", AccountKind.GROUP: "--exclude-group"}
_MAX_NAMES: Final = 30
"""Of one kind in a suggested command."""


class LeaveArguments(TypedDict):
    mirror: str
    left: list[str]


def parse_leave(labels: Iterable[str]) -> list[ItemKey]:
    """From KIND:NAME. Raises UsageError."""
    keys = []
    for label in labels:
        kind, colon, name = label.partition(":")
        if not colon or kind not in _EXCLUDE:
            raise UsageError(f"--leave {label}: a valid value has the form topic:NAME or group:NAME")
        keys.append((AccountKind(kind), name))
    return keys


def leave_labels(keys: Iterable[ItemKey]) -> list[str]:
    return sorted(f"{kind}:{name}" for kind, name in keys)


def chosen_items(account: SourceAccount, labels: Iterable[str]) -> set[ItemKey]:
    """The items that the values of --leave name. An exact name is not read as a pattern. Raises OperationFailed for a
    value that names no item to leave."""
    items = {item.key: item for item in account.items if item.kind in _EXCLUDE}
    candidates = [item for item in items.values() if _can_be_left(item)]
    chosen: set[ItemKey] = set()
    for kind, name in parse_leave(labels):
        if (named := items.get((kind, name))) is not None:
            keys = [named.key] if _can_be_left(named) else []
        else:
            keys = [item.key for item in candidates if item.kind is kind and matches(item.name, (name,))]
        if not keys:
            outstanding = (item for item in items.values() if item.kind is kind and item.is_outstanding)
            named = named or next((item for item in outstanding if matches(item.name, (name,))), None)
            raise _nothing_to_leave(kind, name, named, [item.name for item in candidates if item.kind is kind])
        chosen.update(keys)
    return chosen


def _can_be_left(item: AccountItem) -> bool:
    is_left = item.account_class is AccountClass.LEFT_BEHIND and item.is_selected and not item.is_outstanding
    return is_left or item.is_copied_as_schemas or item.reason is AccountReason.LEFT_AT_FAILOVER


def _nothing_to_leave(kind: AccountKind, name: str, item: AccountItem | None, names: Sequence[str]) -> OperationFailed:
    if item is not None and item.is_mirrored:
        state = f"the mirror copies {kind} {name}"
        if item.is_outstanding:
            state = f"{kind} {item.name} is left behind only until the mirror can copy it ({explanation(item)[0]})"
        return OperationFailed(
            f"--leave {kind}:{name}: {state}",
            f"to fail over without the {kind}, first add {_EXCLUDE[kind]} {shell_words.quote(name)} "
            "to `logctl mirror run`",
        )
    message = or_near(f"--leave {kind}:{name} matches no {kind} that is selected and left behind", [name], names)
    return OperationFailed(
        message, f"these {kind}s can be left: {join_names(names, 10)}" if names else "remove the option"
    )


def refuse_undecided(
    session: Session,
    definition: MirrorDefinition,
    account: SourceAccount,
    left: Collection[ItemKey],
    source: str | None,
    *,
    is_source_lost: bool,
) -> None:
    """Raises FailoverRefused while an item of the account needs a decision that `left` does not give. `source`: the
    value of --from."""
    undecided = account.leaving(left).undecided()
    if not undecided:
        return
    options = ["--source-lost"] if is_source_lost else [] if source is None else ["--from", source]
    options += _leave_options({*left, *(item.key for item in account.leaving(left).to_leave())})
    leave = Command(t"mirror failover {definition.name} {options}")
    remedies = [] if is_source_lost else _copy_remedies(session, definition, undecided)
    raise FailoverRefused(
        f"cannot fail over mirror {definition.name}: the records or offsets of {named_items(undecided)} would stay on "
        "the source cluster",
        "; ".join([*remedies, f"to leave them behind, run {leave}"]),
    )


def _leave_options(keys: Collection[ItemKey]) -> list[str]:
    options = []
    for kind in _EXCLUDE:
        labels = leave_labels(key for key in keys if key[0] is kind)
        for label in labels if len(labels) <= _MAX_NAMES else [f"{kind}:*"]:
            options += ["--leave", label]
    return options


def _copy_remedies(session: Session, definition: MirrorDefinition, items: Sequence[AccountItem]) -> list[str]:
    """One command for the items that an exact name selects, and a sentence for each other reason."""
    topics = [item for item in items if item.reason is AccountReason.SERVICE_TOPIC and not item.is_registry_topic]
    topics = [item for item in topics if not is_local_state(item.name)][:_MAX_NAMES]
    groups = [item for item in items if item.reason is AccountReason.RESERVED_NAME][:_MAX_NAMES]
    remedies = []
    if topics or groups:
        wider = definition._replace(
            topics=(*definition.topics, *(item.name for item in topics)),
            groups=(*definition.groups, *(item.name for item in groups)),
        )
        command = run_command_line(wider, _target_name(session))
        remedies.append(f"to copy {named_items([*topics, *groups], 3)}, first run `{command}`")
    reasons = (
        AccountReason.PREFIXED_COPY,
        AccountReason.ACTIVE_ON_TARGET,
        AccountReason.NOT_SUPPORTED,
        AccountReason.HIDDEN,
        AccountReason.UNREAD_DELETED,
    )
    alike: dict[str, list[AccountItem]] = {}
    for item in items:
        if item.reason in reasons or item.is_registry_topic:
            alike.setdefault("; ".join(filter(None, explanation(item))), []).append(item)
    return [*remedies, *(f"{named_items(same, 3)}: {sentence}" for sentence, same in alike.items())]


def run_command_line(definition: MirrorDefinition, target: str) -> str:
    """The `mirror run --once` that has this definition."""
    words = ["logctl", "mirror", "run", "--from", definition.source, "--to", target]
    defaults = {
        "--mirror": (definition.name, definition.source_alias),
        "--source-alias": (definition.source_alias, "source" if ":" in definition.source else definition.source),
        "--target-alias": (definition.target_alias, "target" if ":" in target else target),
    }
    words += [word for option, (value, default) in defaults.items() if value != default for word in (option, value)]
    for option, patterns, default_patterns in (
        ("--topic", definition.topics, ("*",)),
        ("--exclude", definition.excluded_topics, ()),
        ("--group", definition.groups, ("*",)),
        ("--exclude-group", definition.excluded_groups, ()),
        ("--exclude-subject", definition.excluded_subjects, ()),
    ):
        words += [word for pattern in patterns if patterns != default_patterns for word in (option, pattern)]
    flags = {
        "--prefix": definition.has_prefix,
        "--acls" if definition.copies_acls else "--no-acls": True,
        "--schemas": definition.copies_schemas,
    }
    flags["--no-mirror-maker-topics"] = not definition.writes_mirror_maker_topics
    words += [flag for flag, is_given in flags.items() if is_given]
    if definition.replication_factor is not None:
        words += ["--replication-factor", str(definition.replication_factor)]
    return shell_words.join([*words, "--once"])


def _target_name(session: Session) -> str:
    return session.context or ",".join(map(str, session.connection_settings.addresses))


def settle_account(session: Session, name: str, source: str | None, labels: list[str], reading: Session | None) -> None:
    """Check the present account against the plan's decisions, and store both. `reading` is None if the source is lost.
    Raises FailoverRefused for an item that has come to need a decision since the preview."""
    target, deadline, left = session.cluster, session.deadline, parse_leave(labels)
    deadline.renew()
    _, definition, control = read_mirror(target, name, deadline)
    stored = stored_account(control) or SourceAccount(())
    account = stored if reading is None else source_account(reading, session, definition, control)
    refuse_undecided(session, definition, account, left, source, is_source_lost=reading is None)
    entries = [] if reading is None else account_entries(control, account, now_ms())
    ControlWriter(target, name).write([*left_entries(control, left), *entries], deadline)
    deadline.renew()


def decision_plan(name: str, left: Collection[ItemKey]) -> Plan:
    """The plan of --leave for a mirror that has stopped for good."""
    labels = leave_labels(left)
    resources = tuple(left_resource(name, label) for label in labels)
    sentence = f"record the decision to leave {join_names(labels, 10)} on the source cluster"
    step = Step(record_decision.name, sentence, LeaveArguments(mirror=name, left=labels), about=resources)
    changes = tuple(Change(resource, None, {}) for resource in resources)
    return Plan("", changes, (step,) if labels else (), wants=SnapshotRequest(resources=resources))


@action("mirror.leave")
def record_decision(session: Session, arguments: LeaveArguments, dry: bool) -> Outcomes:
    """The action of `decision_plan`."""
    name, left = arguments["mirror"], parse_leave(arguments["left"])
    if dry:
        return {}
    control = read_mirror(session.cluster, name, session.deadline).control
    ControlWriter(session.cluster, name).write(left_entries(control, {*left_items(control), *left}), session.deadline)
    sentences = {left_resource(name, label): f"left {label} on the source cluster" for label in arguments["left"]}
    outcomes = ExplainedOutcomes(sentences)
    outcomes.sentences.update(sentences)
    return outcomes
