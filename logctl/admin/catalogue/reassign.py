"""Move topics and partitions between brokers: plan, execute, monitor, cancel and roll back."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final, Literal

from logctl.admin.catalogue.move_arguments import (
    PER_BROKER,
    Allow,
    Batch,
    PerBroker,
    Pinned,
    Places,
    ReplicaList,
    Throttle,
    ThrottleOrDefault,
    Tolerance,
)
from logctl.admin.catalogue.read_registry import Poll, Repeat, SessionFact, arguments_of, read
from logctl.admin.catalogue.topic_arguments import MatchingTopics
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import ReadOutcome, View
from logctl.admin.listings.wording import with_noun
from logctl.admin.moves.move_listing import PROGRESS, RUNS, THROTTLES, ListedMove, move_row
from logctl.admin.moves.plan_listing import PLANNED
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.system.shell_words import quote

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session

Pairs = Mapping[str, str] | None
Source = Annotated[
    str | None, Argument("The reassignment: a JSON file, an id from `logctl reassign list`, or 'last'.", "PLAN")
]

_PACE: Final = ("throttle", "per_broker", "batch")
_GOAL: Final = (
    "topic", "topics_matching", "to_brokers",
    "balance", "drain", "replace", "replication_factor", "repair_racks", "leaders", "tolerance", "pin", "exclude",
    "rates_over",
)  # fmt: skip
_OUTCOMES: Final[Mapping[str, ReadOutcome]] = {"done": "ok", "differs": "failed"}


# -- reads -------------------------------------------------------------------------------------------------------------
ExecutedFile = Annotated[
    str | None,
    Argument(
        "A reassignment as JSON, from `logctl reassign plan` or kafka-reassign-partitions.",
        "FILE",
        also=("--reassignment-json-file",),
    ),
]
MovedTopics = Annotated[
    tuple[str, ...], Argument("Move and balance only this topic: a name or a shell pattern ('order*').", "TOPIC")
]
TargetBrokers = Annotated[
    tuple[str, ...],
    Argument(
        "Spread the replicas and leaders of the selected topics evenly over these brokers, such as 4,5,6, and over "
        "their racks. The replication factor stays.",
        "BROKER,...",
        also=("--broker-list",),
    ),
]


@read(
    PLANNED,
    example="--topic orders --to-brokers 4,5,6 --save moves.json",
    shares=arguments_of("reassign", "execute", *_GOAL, *_PACE),
)
def plan(
    session: Session,
    *,
    save: Annotated[
        str | None, Argument("Write the reassignment to this file, as kafka-reassign-partitions JSON.", "FILE")
    ] = None,
    **arguments: Any,
) -> View:
    """Plan a move of topics, a rebalance or a drain that copies the fewest bytes. Nothing is changed.

    Goals such as --balance and --drain can be combined. Replaces kafka-reassign-partitions --generate.
    """
    return _report(session, arguments, save)


@read(PLANNED, example="moves.json --throttle 50MiB", shares=arguments_of("reassign", "execute", *_PACE))
def show(
    session: Session,
    file: Annotated[
        str,
        Argument(
            "A reassignment as JSON, from `logctl reassign plan` or kafka-reassign-partitions.",
            "FILE",
            also=("--reassignment-json-file",),
        ),
    ],
    **arguments: Any,
) -> View:
    """Show what the reassignment in a file would change in the cluster."""
    return _report(session, {**arguments, "file": file}, None)


def _report(session: Session, arguments: dict[str, Any], save: str | None) -> View:
    from logctl.admin.moves.continuation import ContinuableMoves
    from logctl.admin.moves.reassign import Reassign
    from logctl.admin.moves.reassignment_files import write_reassignment
    from logctl.admin.topics.matching import MatchingChange

    moves = execute.operation(arguments)
    if isinstance(moves, MatchingChange):
        moves.check()
        matched = moves.matched(session)
        for sentence in (*(entry.sentence for entry in matched.consequences), *matched.notes):
            session.front_end.warn(sentence)
        if not matched.names:
            raise OperationFailed("only internal topics match", "name an internal topic with --topic")
        moves = moves.build(matched.names)
    assert isinstance(moves, ContinuableMoves)
    operation = moves.operation
    assert isinstance(operation, Reassign)
    operation.check()
    for sentence in operation.goal.unused_warnings() if operation.goal else ():
        session.front_end.warn(sentence)
    schedule, report = operation.previewed(session)
    report["gates"] = [{"gate": closed.kind, "sentence": closed.message} for closed in schedule.closed]
    if save is not None:
        write_reassignment(save, schedule.moves)
        pace = ["--throttle", arguments["throttle"]]
        if arguments["per_broker"] != PER_BROKER:
            pace += ["--per-broker", arguments["per_broker"]]
        if arguments["batch"] is not None:
            pace += ["--batch", arguments["batch"]]
        if any(len(move.after) < len(move.before) for move in schedule.moves):
            pace += ["--allow", "fewer-replicas"]  # the file does not say that the lower factor was asked for
        start = Command(t"reassign execute {save} {pace}")
        session.front_end.note(f"the reassignment plan was saved, but not started; next: {start.line}")
    is_brief = session.on_terminal and not (operation.goal and operation.goal.has_rates)
    notes = [note for note in report["notes"] if not (is_brief and note in schedule.facts.method_notes)]
    return PLANNED.view([report], cluster_id=session.cluster.cluster_id)._replace(footnotes=notes)


def _move_facts(session: Session) -> list[ListedMove]:
    from logctl.admin.moves.monitor import MoveMonitor

    return [move_row(move) for move in MoveMonitor().look(session.cluster, session.deadline).moves]


@read(
    PROGRESS,
    example="--watch 5s",
    watch=Repeat(until=lambda view: view.outcome != "pending"),
    fact=SessionFact("moves", ListedMove, _move_facts),
)
def status(session: Session, source: Source = None) -> Poll:
    """Show the progress of a reassignment: bytes copied, rate, time left, and why a move is stuck.

    Exits with 6 while the reassignment is in progress. Replaces kafka-reassign-partitions --list.

    Details:
    Moves that have not started yet are included if PLAN or the journal of changes lists them. --watch ends
    when the reassignment does; with -o json it prints one line per update.
    """
    return _progress(session, source, samples=not session.watched)


@read(PROGRESS, example="moves.json")
def verify(session: Session, source: Source = "last") -> View:
    """Check that partitions have the replicas that a reassignment specifies.

    Exits with 0 if all match, 6 while moves are running or waiting, and 1 if replicas differ. Leftover throttles are
    reported, not removed. Replaces kafka-reassign-partitions --verify.
    """
    return _progress(session, source, samples=False)(session)


def _progress(session: Session, source: str | None, *, samples: bool) -> Poll:
    from logctl.admin.moves.journalled import find_reassignment
    from logctl.admin.moves.status import ReassignmentStatus, current_reassignment

    cluster, deadline = session.cluster, session.deadline
    named = current_reassignment(cluster, deadline) if source is None else find_reassignment(source, cluster, deadline)
    status = ReassignmentStatus(named, with_others=source is None)
    if samples:
        status.sample(cluster, deadline)

    def look(now: Session) -> View:
        item = status.look(now.cluster, now.deadline)
        view = PROGRESS.view([item], cluster_id=now.cluster.cluster_id)
        return view._replace(outcome=_OUTCOMES.get(item["state"], "pending"))

    return look


@read(RUNS)
def list_(session: Session) -> View:
    """List the cluster's past and running reassignments: this machine's, and those in a shared journal.

    A warning names the partitions that another tool or operator is moving.
    """
    from logctl.admin.changes.snapshot import moves
    from logctl.admin.journal.history import DONE
    from logctl.admin.moves.journalled import listed_state, reassignments_of, targets_of

    records = reassignments_of(session.cluster, session.deadline, whole=True)
    items = [
        {
            "name": record.plan_id,
            "at": record.at,
            "state": listed_state(record, records[number + 1 :]),
            "partitions": len(targets_of(record)),
            "title": record.title,
        }
        for number, record in enumerate(records)
    ]
    listed = {target.place for record in records if record.outcome != DONE for target in targets_of(record)}
    if others := sorted((moves(session.cluster, session.deadline) or {}).keys() - listed):
        names = with_noun("partition", [f"{topic}:{number}" for topic, number in others])
        session.front_end.warn(
            f"a reassignment that this journal lacks is moving {names}; {Command('reassign status')} shows its progress"
        )
    return RUNS.view(items, cluster_id=session.cluster.cluster_id)


@read(THROTTLES, verb="throttle show")
def show_throttles(session: Session) -> View:
    """List the replication throttles of brokers and topics, with the reassignment that set each."""
    from logctl.admin.moves.status import listed_throttles

    items = list(listed_throttles(session.cluster, session.deadline))
    return THROTTLES.view(items, cluster_id=session.cluster.cluster_id)


# -- changes -----------------------------------------------------------------------------------------------------------


@change(
    actions="replicas.move replica-dir.move throttles.set throttles.restore",
    risk=Risk.DISRUPTIVE,
    example={"topic": ["orders"], "to_brokers": ["4,5,6"], "throttle": "50MiB"},
    restricted_by=(("topic", "topics_matching"), "to_brokers"),
)
def execute(
    file: ExecutedFile = None,
    *,
    topic: MovedTopics = (),
    topics_matching: MatchingTopics = (),
    to_brokers: TargetBrokers = (),
    balance: Annotated[
        Literal["bytes", "replicas", "rate", "bytes,rate"] | None,
        Argument(
            "Spread each topic's replicas evenly, then balance the brokers by bytes, replica count or write rate. "
            "'bytes,rate' balances by bytes first, then by write rate as far as the bytes stay balanced. "
            "A broker's share of the bytes follows its disk capacity."
        ),
    ] = None,
    rates_over: Annotated[
        str | None,
        Argument("Balance by the mean rates of this past period, such as 15m or 24h. Default: 1h.", "DURATION"),
    ] = None,
    drain: Annotated[tuple[str, ...], Argument("Move all replicas off this broker.", "BROKER")] = (),
    replace: Annotated[
        Pairs, Argument("Move all replicas of BROKER, which may be down, to NEW-BROKER.", "BROKER=NEW-BROKER")
    ] = None,
    replication_factor: Annotated[
        Pairs,
        Argument(
            "Change the replication factor of TOPIC, or of the selected topics, to N.", "[TOPIC=]N", bare_name="*"
        ),
    ] = None,
    repair_racks: Annotated[bool, Argument("Spread each partition's replicas evenly across racks.")] = False,
    leaders: Annotated[bool, Argument("Balance preferred leaders over the brokers: per topic, then in total.")] = False,
    tolerance: Tolerance = 5,
    pin: Pinned = (),
    exclude: Annotated[tuple[str, ...], Argument("Move no replica to or from this broker.", "BROKER")] = (),
    throttle: Throttle = "auto",
    per_broker: PerBroker = PER_BROKER,
    batch: Batch = None,
    allow: Allow = (),
) -> Operation | Unresolved:
    """Move topics to other brokers, balance or drain brokers, or apply a file, and wait until replicas are in sync.

    Partitions move in throttled batches, called waves. After Ctrl-C the cluster finishes the current wave; repeat the
    command or run `logctl audit resume` to move the rest and remove the throttles.

    Details:
    Goals such as --balance and --drain can be combined. --timeout is the longest time without progress. Replaces
    kafka-reassign-partitions --execute.
    """
    from logctl.admin.moves.continuation import ContinuableMoves
    from logctl.admin.moves.goals import MoveGoal
    from logctl.admin.moves.limits import pace_of
    from logctl.admin.moves.reassign import Reassign
    from logctl.admin.moves.reassignment_files import read_reassignment
    from logctl.admin.topics.matching import for_topics
    from logctl.common.durations import parse_duration_s

    limits = pace_of(throttle, batch, per_broker, allow)

    def build(topics: tuple[str, ...]) -> Operation:
        goal = MoveGoal(
            by="bytes" if balance == "bytes,rate" else balance,
            then_by="rate" if balance == "bytes,rate" else None,
            topics=topics,
            to_brokers=_brokers(to_brokers, "--to-brokers"),
            drain=_brokers(drain, "--drain"),
            replace={_number(old, "--replace"): _number(new, "--replace") for old, new in (replace or {}).items()},
            factors={
                name: _number(count, "--replication-factor") for name, count in (replication_factor or {}).items()
            },
            repair_racks=repair_racks,
            leaders=leaders,
            tolerance_percent=tolerance,
            pinned=pin,
            excluded=_brokers(exclude, "--exclude"),
            rates_ms=None if rates_over is None else round(parse_duration_s(rates_over, allows_zero=True) * 1000),
        )
        if file is None:
            return ContinuableMoves(Reassign(goal, limits))
        if goal != MoveGoal():
            raise UsageError(
                "a reassignment file cannot be combined with options that compute a reassignment, such as --balance",
                f"give either a file or such options; if {file} is a topic, write --topic {quote(file)}",
            )
        if file != "-" and not os.path.exists(file):
            hint = f"to move a topic, give --topic {quote(file)} --to-brokers LIST instead"
            raise UsageError(f"{file} cannot be read: no such file or directory", hint)
        return ContinuableMoves(Reassign(None, limits, read_reassignment(file), f"reassign the partitions in {file}"))

    return for_topics(topic, topics_matching, build, is_optional=True, takes_patterns=True)


def _number(text: str, option: str) -> int:
    if not (text.isascii() and text.strip().isdigit() and len(text) <= 10):
        raise UsageError(f"{option}: {text!r} is not a whole number")
    return int(text)


def _brokers(texts: tuple[str, ...], option: str) -> tuple[int, ...]:
    return tuple(_number(part, option) for text in texts for part in text.split(","))


@change(actions="replicas.move", risk=Risk.DISRUPTIVE, example={"partitions": ["orders:0"], "to": "2,3,1"})
def move(
    partitions: Places = (),
    *,
    matching: MatchingTopics = (),
    to: ReplicaList = None,
    throttle: ThrottleOrDefault = None,
    per_broker: PerBroker = PER_BROKER,
    batch: Batch = None,
    allow: Allow = (),
) -> Operation | Unresolved:
    """Give partitions exactly the replicas that you name, and wait until these are in sync.

    Each partition gets a replica on every named broker, so their number is the new replication factor. With several
    partitions, the preferred leader rotates through the brokers.

    Details:
    To spread a topic over brokers and keep its replication factor, use
    `logctl reassign execute --topic TOPIC --to-brokers BROKER,...`, whose waves, throttle and safety checks apply here
    too.
    """
    from logctl.admin.moves.limits import pace_or_default
    from logctl.admin.moves.move_partitions import move_to_brokers
    from logctl.admin.topics.matching import for_topics

    pace = pace_or_default(throttle, batch, per_broker, allow)
    return for_topics(partitions, matching, lambda words: move_to_brokers(words, to, pace), is_optional=True)


@change(actions="move.cancel", risk=Risk.DISRUPTIVE, example={}, restricted_by=(("partitions", "matching"),))
def cancel(partitions: Places = (), *, matching: MatchingTopics = (), allow: Allow = ()) -> Operation | Unresolved:
    """Cancel running reassignments, and remove the throttles that logctl set for them.

    If no partition is named, all reassignments are cancelled. Refused while an original replica is down or out of sync.
    Completed moves are kept; `logctl reassign rollback` reverts them. Replaces kafka-reassign-partitions --cancel.
    """
    from logctl.admin.moves.cancel import CancelMoves
    from logctl.admin.partitions.partitions import parse_places
    from logctl.admin.topics.matching import for_topic_partitions

    return for_topic_partitions(
        partitions, matching, lambda words: CancelMoves(parse_places(words) if words else None, allow), is_optional=True
    )


@change(actions="replicas.move", risk=Risk.DISRUPTIVE, example={"reassignment": "last"})
def rollback(
    reassignment: Annotated[
        str,
        Argument(
            "The reassignment: a file from `logctl reassign plan`, an id from `logctl reassign list`, or 'last'.",
            "PLAN",
        ),
    ],
    *,
    throttle: Throttle = "auto",
    per_broker: PerBroker = PER_BROKER,
    batch: Batch = None,
    allow: Allow = (),
) -> Unresolved:
    """Restore the replicas that partitions had before a running or completed reassignment."""
    from logctl.admin.moves.continuation import ContinuableRequest
    from logctl.admin.moves.limits import pace_of
    from logctl.admin.moves.reassign import RollBack

    return ContinuableRequest(RollBack(reassignment, pace_of(throttle, batch, per_broker, allow)))


@change(actions="config.change", verb="throttle set", example={"rate": "100MiB"})
def set_throttle(
    rate: Annotated[str, Argument("The new throttle per broker, in bytes per second, such as 100MiB.", "RATE")],
) -> Unresolved:
    """Change the throttle of a running reassignment, including moves that have not started yet.

    The rate replaces `--throttle auto` or a fixed throttle until the reassignment ends, also after a resume, and also
    if another machine runs the reassignment.
    """
    from logctl.admin.moves.limits import parse_rate
    from logctl.admin.moves.throttle_changes import ChangeThrottleRate

    if rate in ("none", "auto"):
        raise UsageError(
            f"{rate!r} is not accepted here: changing the throttle of a running reassignment needs a fixed rate",
            f"give a rate such as 1GiB, or remove the throttle with {Command('reassign throttle clear --all')}",
        )
    return ChangeThrottleRate(parse_rate(rate))


@change(actions="config.change throttles.restore", verb="throttle clear", example={})
def clear_throttles(
    *,
    everything: Annotated[
        bool, Argument("Remove all replication throttles, even if in use or set by other tools.", option="--all")
    ] = False,
) -> Operation | Unresolved:
    """Remove the throttles left by interrupted reassignments, and restore the previous throttle settings."""
    from logctl.admin.moves.throttle_changes import RemoveLeftovers, RemoveThrottles

    return RemoveThrottles() if everything else RemoveLeftovers()
