"""Health checks: each has a name and is a pure function over one `ClusterView`.

Theory of operation
-------------------
A check answers findings. `critical`: something does not work now, or data is about to be lost; `warning`: it works, and
the next fault may end that; `info`: worth knowing, and no fault. Partitions of a topic that suffer from the same are
one finding, so that a broker that is down does not give hundreds of findings.

A check that cannot be made is a finding instead of a pass: a warning when a fault prevents it (a broker that does not
answer), an info when the cluster does not offer the API or the user lacks the right.

`judge` returns all findings of a view; `find` fetches what the named checks need and returns the `serious` findings
and the checks that were not permitted. The executor's gates call `find`: a step may begin when it returns nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from enum import Enum
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import Partition
from logctl.admin.moves.throttles import Throttles
from logctl.admin.nodes.health import LONG_TRANSACTION_MS, RIGHTS, ClusterView, look, missing, unanswered
from logctl.admin.nodes.quorum import Quorum, QuorumReplica
from logctl.admin.nodes.rack_spread import crowded_partitions
from logctl.admin.topics.disk_room import FULL_SHARE, has_ample_room
from logctl.admin.topics.logdirs import BrokerLogDir
from logctl.admin.transactions.blocking import BlockingTransaction
from logctl.admin.wording import NEEDS_RIGHT, counted
from logctl.client.coordinator_faults import LOADING, OFFSETS_TOPIC
from logctl.client.deadline import Deadline
from logctl.client.link import NotOffered
from logctl.client.routing import Cluster, NeedsKRaft
from logctl.common.errors import AccessDenied, LogctlError, UsageError


class Severity(str, Enum):  # noqa: UP042 - shown by its value in JSON
    CRITICAL = "critical"
    WARNING = "warning"
    INFO = "info"


class HealthFinding(NamedTuple):
    """What a check found. `subject`: what it is about ('topic orders', 'broker 2', 'cluster'). `partitions`: how
    many of a topic's partitions are affected. `obstacle`: why the check could not run."""

    check: str
    severity: Severity
    subject: str
    sentence: str
    hint: str = ""
    partitions: int = 0
    obstacle: LogctlError | None = None
    missing_right: str = ""

    @property
    def serious(self) -> bool:
        """More than worth knowing: it spoils the health of the cluster."""
        return self.severity is not Severity.INFO


class HealthThresholds(NamedTuple):
    """Where a figure becomes a finding."""

    full_share: float = FULL_SHARE
    critical_share: float = 0.95
    behind_ms: int = 10_000
    behind_records: int = 1_000
    still_s: float = 30.0
    transaction_ms: int = LONG_TRANSACTION_MS


class _Finding(NamedTuple):
    severity: Severity
    subject: str
    sentence: str
    hint: str = ""
    partitions: int = 0
    obstacle: LogctlError | None = None
    missing_right: str = ""


_CLUSTER: Final = "cluster"
_SHOWN: Final = 10
_USUAL_TRANSACTION_MS: Final = 60_000

# -- partitions --------------------------------------------------------------------------------------------------------


def _offline_partitions(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    hint = "start the brokers of the offline partitions; run `logctl partition list --offline` to find them"
    yield from _by_topic(view, lambda _, one: one.leader is None, Severity.CRITICAL, "without a leader", hint)


def _under_replicated(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    hint = "run `logctl partition list --under-replicated` to find the lagging brokers"
    yield from _by_topic(
        view,
        lambda name, one: bool(missing(one, _adding(view, name, one))),
        Severity.WARNING,
        "with a replica that is not in sync",
        hint,
    )


def _under_min_isr(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    yield from _by_topic(
        view,
        lambda name, one: len(one.isr) < _must_have(view, name, one),
        Severity.CRITICAL,
        "with fewer replicas in sync than min.insync.replicas (writes with acks=all fail)",
        "start the brokers that hold the out-of-sync replicas",
    )


def _at_min_isr(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    yield from _by_topic(
        view,
        lambda name, one: len(one.isr) == _must_have(view, name, one) and bool(missing(one, _adding(view, name, one))),
        Severity.WARNING,
        "with only as many replicas in sync as min.insync.replicas",
        "do not restart a broker now: a partition at min.insync.replicas refuses acks=all writes if a replica fails",
    )


def _must_have(view: ClusterView, topic: str, partition: Partition) -> int:
    """How many replicas must be in sync: what is set, but never more than there are. 0: that was not looked at,
    because none is missing."""
    return min(view.min_isr.get(topic, 0), len(partition.replicas))


def _adding(view: ClusterView, topic: str, partition: Partition) -> tuple[int, ...]:
    move = view.moves.get((topic, partition.number))
    return () if move is None else move.adding


def _by_topic(
    view: ClusterView, ill: Callable[[str, Partition], bool], severity: Severity, sentence: str, hint: str
) -> Iterator[_Finding]:
    for name, topic in sorted(view.topics.items()):
        short = [entry for entry in topic.partitions if entry.leader is None or len(entry.isr) < len(entry.replicas)]
        found = [entry.number for entry in short if ill(name, entry)]
        if found:
            summary = f"{len(found)} of {counted(len(topic.partitions), 'partition')} {sentence}: {_listed(found)}"
            yield _Finding(severity, f"topic {name}", summary, hint, len(found))


def _preferred_leader(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    wanted: dict[int, list[bool]] = {}
    for topic in view.topics.values():
        for one in topic.partitions:
            if one.replicas and one.leader is not None and one.replicas[0] in one.isr:
                wanted.setdefault(one.replicas[0], []).append(one.leader == one.replicas[0])
    for broker, leads in sorted(wanted.items()):
        if not all(leads):
            sentence = (
                f"the broker leads {sum(leads)} of {counted(len(leads), 'partition')} for which it is the preferred "
                "leader and in sync"
            )
            hint = "run `logctl partition elect --preferred --all` to elect the preferred leaders"
            yield _Finding(Severity.INFO, f"broker {broker}", sentence, hint)


def _internal_topics(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    """Those that were created while brokers were missing, or before they were added. A cluster that is smaller than
    the configured factor cannot have more replicas than brokers."""
    brokers = len(view.brokers.keys() | view.fenced)
    for name, factor in sorted(view.factors.items()):
        wanted = min(factor, brokers)
        found = [one.number for one in view.topics[name].partitions if _stays(view, name, one) < wanted]
        if found:
            count = counted(len(view.topics[name].partitions), "partition")
            goal = f"the {factor} configured" if wanted == factor else f"the cluster's {counted(brokers, 'broker')}"
            sentence = f"{len(found)} of {count} with fewer replicas than {goal}: {_listed(found)}"
            command = f"run `logctl topic alter {name} --replication-factor {wanted}` to add the missing replicas"
            hint = command if len(view.brokers) >= wanted else f"start the missing brokers; then {command}"
            yield _Finding(Severity.WARNING, f"topic {name}", sentence, hint, len(found))


def _rack_spread(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    hint = "run `logctl reassign execute --repair-racks`, so that a rack failure affects fewer replicas"
    for name, numbers in crowded_partitions(view):
        sentence = f"{counted(len(numbers), 'partition')} in fewer racks than possible: {_listed(numbers)}"
        yield _Finding(Severity.WARNING, f"topic {name}", sentence, hint, len(numbers))


def _group_coordinators(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    for fault, numbers in view.coordinator_faults.items():
        severity = Severity.WARNING if fault.startswith(LOADING) else Severity.CRITICAL
        sentence = f"{counted(len(numbers), 'partition')} {fault} (some groups have no coordinator): {_listed(numbers)}"
        hint = f"check the server log of the {OFFSETS_TOPIC} leaders; the affected groups can neither join nor commit"
        yield _Finding(severity, f"topic {OFFSETS_TOPIC}", sentence, hint)


def _stays(view: ClusterView, topic: str, partition: Partition) -> int:
    """How many replicas the partition has once a move under way is over."""
    move = view.moves.get((topic, partition.number))
    return len(partition.replicas) - (0 if move is None else len(move.removing))


# -- the controller and its quorum -------------------------------------------------------------------------------------


def _controller(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    failure = view.unseen.get("quorum")
    hint = "start a majority of the controllers: metadata changes and leader elections need an active controller"
    if isinstance(failure, NeedsKRaft):
        hint = "check that the brokers reach ZooKeeper: metadata changes and leader elections need a controller"
        yield _Finding(Severity.INFO, _CLUSTER, "this cluster uses ZooKeeper, whose own health is not checked")
    if view.quorum is not None:
        if view.quorum.leader_id is None:
            yield _Finding(Severity.CRITICAL, _CLUSTER, "there is no active controller", hint)
    elif failure is None or isinstance(failure, NotOffered):
        if view.controller_id < 0:
            yield _Finding(Severity.CRITICAL, _CLUSTER, "there is no active controller", hint)
        elif view.controller_id in view.silent:
            sentence = f"the active controller does not answer: {view.silent[view.controller_id].message}"
            yield _Finding(Severity.CRITICAL, f"broker {view.controller_id}", sentence, hint)
    elif failure.kafka_name in _NO_LEADER or unanswered(failure):
        yield _Finding(Severity.CRITICAL, _CLUSTER, f"no controller answers: {failure.message}", hint)
    else:
        yield _not_made("quorum", failure)


_NO_LEADER: Final = ("NOT_LEADER_OR_FOLLOWER", "LEADER_NOT_AVAILABLE", "NOT_CONTROLLER", "BROKER_NOT_AVAILABLE")


def _lagging_quorum(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    if view.quorum is None:
        return
    quorum = view.quorum
    late = [one for one in quorum.voters if _late(one, limits)]
    needed = len(quorum.voters) // 2 + 1
    severity = Severity.WARNING
    hint = _REACHES_LEADER
    if len(quorum.voters) - len(late) < needed:
        severity = Severity.CRITICAL
        hint = f"check the lagging voters: metadata changes need {needed} of {len(quorum.voters)} voters to be in sync"
    for one in late:
        yield _Finding(severity, f"node {one.node_id}", f"the metadata quorum voter {_how_late(one)}", hint)
    level = {one.node_id for one in (*quorum.voters, *quorum.observers) if not _late(one, limits)}
    for one in quorum.observers:
        # The leader lists a directory for minutes after its node has lost it.
        if one.node_id not in level and _late(one, limits):
            # Another check reports brokers that are gone.
            here = Severity.WARNING if one.node_id in view.brokers else Severity.INFO
            sentence = f"the metadata quorum observer {_how_late(one)}, so its metadata may be stale"
            yield _Finding(here, f"node {one.node_id}", sentence, f"{_REACHES_LEADER}, unless it was decommissioned")


def _voters(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    """Voters that are gone, and sets of voters that tolerate fewer failures than they could."""
    if view.quorum is None:
        return
    quorum = view.quorum
    for one in quorum.voters:
        back = [seen for seen in quorum.observers if seen.node_id == one.node_id and _is_newer(seen, one)]
        if back:
            sentence = (
                f"the quorum lists the voter with directory id {one.directory_id}, but the node now has directory id "
                f"{back[0].directory_id}; its metadata log directory may have been formatted again"
            )
            yield _Finding(Severity.WARNING, f"node {one.node_id}", sentence, _replace_vote(quorum, one.node_id))
    count, nodes = len(quorum.voters), {one.node_id for one in (*quorum.voters, *quorum.observers)} | {*view.brokers}
    if count < _ENOUGH_VOTERS <= len(nodes):
        sentence = f"{counted(count, 'voter')} in the metadata quorum: one failed voter stops all metadata changes"
        yield _Finding(Severity.WARNING, _CLUSTER, sentence, _more_voters(view, quorum))
    elif count and count % 2 == 0:
        may_fail = f"it tolerates {counted(count // 2 - 1, 'failed voter')}, the same as a quorum of {count - 1}"
        sentence = f"{count} voters in the metadata quorum: {may_fail}"
        yield _Finding(Severity.INFO, _CLUSTER, sentence, _more_voters(view, quorum))


_ENOUGH_VOTERS: Final = 3


def _is_newer(observer: QuorumReplica, voter: QuorumReplica) -> bool:
    """Does the node follow with a directory that is ahead of the one it votes from?"""
    if observer.directory_id in (None, voter.directory_id) or observer.caught_up_ms is None:
        return False
    return voter.caught_up_ms is None or observer.caught_up_ms > voter.caught_up_ms


def _replace_vote(quorum: Quorum, node_id: int) -> str:
    at = quorum.addresses.get(node_id, "CONTROLLER://HOST:PORT").split(", ")[0]
    return (
        "a node run by logctl updates its directory id in the quorum once it has caught up; for other nodes, run "
        f"`logctl cluster quorum-remove {node_id}`, then `logctl cluster quorum-add {node_id} --listener {at}`"
    )


def _more_voters(view: ClusterView, quorum: Quorum) -> str:
    voters = {one.node_id for one in quorum.voters}
    for one in quorum.observers:
        at = quorum.addresses.get(one.node_id)
        if at and one.node_id not in voters and one.node_id in view.brokers:
            return f"run `logctl cluster quorum-add {one.node_id} --listener {at.split(', ')[0]}` to add a voter"
    return "start another controller and add it as a voter; for a node run by logctl, use `logctl node join --voter`"


_REACHES_LEADER: Final = "check that the node is running and can reach the quorum leader"


def _late(one: QuorumReplica, limits: HealthThresholds) -> bool:
    if one.behind_ms is not None:
        return one.behind_ms > limits.behind_ms
    return one.behind_records is None or one.behind_records > limits.behind_records


def _how_late(one: QuorumReplica) -> str:
    if one.behind_ms is not None:
        return f"is {one.behind_ms / 1000:.0f} s behind the quorum leader"
    if one.behind_records is not None:
        return f"is {one.behind_records} records behind the quorum leader"
    return "has not yet fetched from the current quorum leader"


# -- brokers, directories and moves ------------------------------------------------------------------------------------


def _missing_brokers(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    holding: dict[int, int] = {}
    for topic in view.topics.values():
        for partition in topic.partitions:
            for broker in partition.replicas:
                holding[broker] = holding.get(broker, 0) + 1
    for broker in sorted((holding.keys() | view.fenced) - view.brokers.keys()):
        state = "the broker is fenced" if broker in view.fenced else "the broker is offline"
        holds = f", and holds {counted(holding[broker], 'replica')}" if broker in holding else ""
        hint = f"start the broker, or remove it permanently with `logctl node decommission {broker} --drain`"
        if broker in view.storage_faults.running_fenced:
            state, hint = "the broker runs, but is fenced", "read the broker's log for the reason"
        yield _Finding(Severity.WARNING, f"broker {broker}", f"{state}{holds}", hint)
    for broker, error in sorted(view.silent.items()):
        if unanswered(error):
            sentence = f"the broker is listed by the cluster but does not answer: {error.message}"
            yield _Finding(
                Severity.WARNING,
                f"broker {broker}",
                sentence,
                "check that the broker's advertised address is reachable from this machine",
            )


def _log_dirs(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    yield from _not_looked_at(view)
    unreported = False
    for _, directories in sorted(view.log_dirs.items()):
        for one in directories:
            share = one.used_share
            unreported = unreported or (share is None and one.error is None)
            if share is not None and share >= limits.full_share:
                yield _full(view, one, share, limits)
    if unreported:
        sentence = "not every broker reports how full its disk volumes are; Apache Kafka does so since version 3.3"
        yield _Finding(Severity.INFO, _CLUSTER, sentence)


def _full(view: ClusterView, one: BrokerLogDir, share: float, limits: HealthThresholds) -> _Finding:
    subject, sentence = f"broker {one.broker}", f"the volume of {one.path} is {share:.0%} full"
    if has_ample_room(one, view.log_dirs, limits.full_share):
        return _Finding(Severity.INFO, subject, f"{sentence}, but has ample room for the cluster's data")
    severity = Severity.CRITICAL if share >= limits.critical_share else Severity.WARNING
    hint = "a full volume stops the broker: shorten retention, move replicas, or enlarge the volume"
    return _Finding(severity, subject, sentence, hint)


def _offline_log_dirs(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    yield from _not_looked_at(view)
    faults = {(fault.broker, fault.path): fault for fault in view.storage_faults.log_dirs}
    yield from (_Finding(Severity.CRITICAL, f"broker {one.broker}", one.sentence, one.hint) for one in faults.values())
    for broker, directories in sorted(view.log_dirs.items()):
        for one in directories:
            if one.error is not None and (broker, one.path) not in faults:
                sentence = f"log directory {one.path} is offline ({one.error}), and so are its replicas"
                hint = "check the disk of the offline log directory, then restart the broker"
                yield _Finding(Severity.CRITICAL, f"broker {broker}", sentence, hint)


def _not_looked_at(view: ClusterView) -> Iterator[_Finding]:
    for broker, error in sorted(view.silent.items()):
        sentence = f"the broker's log directories could not be checked: {error.message}"
        yield _not_made("log_dirs", error)._replace(subject=f"broker {broker}", sentence=sentence)


def _stuck_moves(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    unwatched = []
    for (topic, number), move in sorted(view.moves.items()):
        gone = [broker for broker in move.adding if broker not in view.brokers]
        subject = f"partition {topic}-{number}"
        if gone:
            sentence = f"the reassignment cannot finish: it needs the offline or unknown {_brokers(gone)}"
            hint = f"start the reassignment's offline brokers, or run `logctl reassign cancel {topic}:{number}`"
            yield _Finding(Severity.WARNING, subject, sentence, hint)
        elif move.still_s is not None and move.still_s >= limits.still_s:
            sentence = f"the reassignment to {_brokers(move.adding)} has made no progress for {move.still_s:.0f} s"
            if move.behind_records is not None:
                sentence += f", and the new replicas lack {counted(move.behind_records, 'record')} in total"
            yield _Finding(Severity.WARNING, subject, sentence, _what_holds_back(view.throttles, topic))
        elif move.still_s is None:
            unwatched.append(f"{topic}-{number}")
    if unwatched:
        sentence = f"{counted(len(unwatched), 'partition')} being reassigned: {_listed(unwatched)}"
        yield _Finding(Severity.INFO, _CLUSTER, sentence, "add --watch 5s to check the reassignment's progress")


def _what_holds_back(throttles: Throttles, topic: str) -> str:
    slowest = throttles.slowest if topic in throttles.topics else None
    if slowest is None:
        return "the reassignment is not throttled: check that the brokers reach each other and have free disk space"
    change = "run `logctl reassign throttle set RATE` to raise the throttle"
    return f"the reassignment is throttled to {slowest} bytes/s, which must exceed the produce rate; {change}"


def _forgotten_throttles(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    """A throttle belongs to a reassignment. One that is left slows later ones, and brokers that catch up."""
    topics, brokers, every_broker = view.throttles
    if view.moves:
        return
    # A rate without throttled replicas has no effect, nor have these without a rate.
    severity = Severity.WARNING if topics and (brokers or every_broker) else Severity.INFO
    hint = "run `logctl reassign throttle clear --all` to remove all replication throttles"
    if topics:
        named = f"{counted(len(topics), 'topic')}: {_listed([*topics])}"
        sentence = f"no reassignment is running, but there are throttled replicas in {named}"
        yield _Finding(severity, _CLUSTER, sentence, hint)
    if brokers:
        sentence = f"no reassignment is running, but a replication throttle is set on {_brokers([*brokers])}"
        yield _Finding(severity, _CLUSTER, sentence, hint)
    if every_broker:
        sentence = "no reassignment is running, but a replication throttle is set for all brokers"
        yield _Finding(severity, _CLUSTER, sentence, hint)


def _uncompacted(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    for name, reason in sorted(view.uncompacted.items()):
        hint = "fix the compaction error, then run `logctl compact trigger`; the log grows until it is compacted"
        yield _Finding(Severity.WARNING, f"partition {name}", f"the partition cannot be compacted: {reason}", hint)


def _damaged_logs(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    for one in view.storage_faults.damage:
        hint = one._replace(is_tiered=one.topic in view.tiers).hint
        yield _Finding(Severity.INFO if one.is_replaced else Severity.CRITICAL, one.subject, one.sentence, hint)


def _expiring_certificates(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    for broker, days in sorted(view.certificate_days.items()):
        left = counted(int(days), "day") if days >= 2 else counted(max(0, int(days * 24)), "hour")
        hint = (
            "renew the TLS certificate; if logctl issued it, run `logctl node renew-certificates` for nodes on other "
            "machines, or `logctl tls init --replace --dir DIR`, where DIR is the folder of the certificates"
        )
        severity = Severity.WARNING if days < 7 else Severity.INFO
        yield _Finding(severity, f"broker {broker}", f"the broker's TLS certificate expires in {left}", hint)


def _open_listeners(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    for broker, listeners in sorted(view.open_listeners.items()):
        for one in listeners:
            hint = (
                f"configure the broker with listeners=SASL_SSL://{one.partition('://')[2]}, ssl.keystore.location and "
                "sasl.enabled.mechanisms=SCRAM-SHA-512"
            )
            yield _Finding(
                Severity.INFO, f"broker {broker}", f"listener {one} accepts clients without authentication", hint
            )


def _differing_settings(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    return (_Finding(Severity.WARNING, _CLUSTER, setting.sentence, setting.hint) for setting in view.differing_settings)


def transaction_severity(transaction: BlockingTransaction, limits: HealthThresholds) -> Severity | None:
    """None for a transaction of a usual age. Some applications commit only every few minutes."""
    if transaction.is_older_than(limits.transaction_ms):
        return Severity.CRITICAL if transaction.is_hanging else Severity.WARNING
    return Severity.INFO if transaction.is_older_than(_USUAL_TRANSACTION_MS) else None


def _open_transactions(view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    for transaction in view.transactions:
        if severity := transaction_severity(transaction, limits):
            yield _Finding(severity, transaction.subject, transaction.sentence, transaction.hint)


# -- the table ---------------------------------------------------------------------------------------------------------


class Check(NamedTuple):
    """`needs`: the parts of a view without which the check cannot run; `uses`: parts that improve its findings."""

    needs: tuple[str, ...]
    make: Callable[[ClusterView, HealthThresholds], Iterator[_Finding]]
    uses: tuple[str, ...] = ()


CHECKS: Final[dict[str, Check]] = {
    "offline-partitions": Check(("topics",), _offline_partitions),
    "under-replicated": Check(("topics",), _under_replicated, ("moves",)),
    "under-min-isr": Check(("topics", "min_isr"), _under_min_isr),
    "at-min-isr": Check(("topics", "min_isr"), _at_min_isr, ("moves",)),
    "internal-topics": Check(("topics", "factors"), _internal_topics, ("moves", "fenced")),
    "group-coordinators": Check(("topics", "coordinators"), _group_coordinators),
    "no-preferred-leader": Check(("topics",), _preferred_leader),
    "controller": Check((), _controller, ("quorum",)),
    "lagging-quorum": Check(("quorum",), _lagging_quorum),
    "quorum-voters": Check(("quorum",), _voters),
    "missing-brokers": Check(("topics",), _missing_brokers, ("fenced", "log_dirs", "damage")),
    "full-log-dirs": Check(("log_dirs",), _log_dirs),
    "offline-log-dirs": Check(("log_dirs",), _offline_log_dirs, ("fenced", "damage")),
    "stuck-moves": Check(("moves",), _stuck_moves, ("topics", "log_dirs", "throttles")),
    "forgotten-throttles": Check(("topics", "moves", "throttles"), _forgotten_throttles),
    "open-listeners": Check(("listeners",), _open_listeners),
    "expiring-certificates": Check(("certificates",), _expiring_certificates),
    "uncompacted-logs": Check(("compaction",), _uncompacted),
    "open-transactions": Check(("topics", "transactions"), _open_transactions),
    "rack-spread": Check(("topics",), _rack_spread, ("moves", "log_dirs")),
    "differing-settings": Check(("settings",), _differing_settings),
    "damaged-logs": Check(("damage",), _damaged_logs, ("topics", "log_dirs")),
}


def parts_of(names: Iterable[str]) -> frozenset[str]:
    """The parts of a view that these checks look at."""
    chosen = [CHECKS[name] for name in names]
    return frozenset(part for check in chosen for part in (*check.needs, *check.uses))


def known(names: Iterable[str]) -> list[str]:
    """The names of checks, all of them when none is given. Raises UsageError for one that there is not."""
    chosen = list(dict.fromkeys(names)) or list(CHECKS)
    for name in chosen:
        if name not in CHECKS:
            raise UsageError(f"there is no health check {name!r}", f"valid checks: {', '.join(CHECKS)}")
    return chosen


def find(
    cluster: Cluster,
    names: Iterable[str],
    deadline: Deadline,
    limits: HealthThresholds = HealthThresholds(),  # noqa: B008 - immutable
) -> list[HealthFinding]:
    """Fetch the state of the cluster once and make the named checks (all when none is): the findings that close
    a gate, worst first.

    Raises UsageError for an unknown name, Unreachable when no broker answers.
    """
    chosen = known(names)
    findings = judge(look(cluster, deadline, parts_of(chosen)), chosen, limits)
    return [finding for finding in findings if finding.serious or finding.missing_right]


def judge(
    view: ClusterView,
    names: Iterable[str] = (),
    limits: HealthThresholds = HealthThresholds(),  # noqa: B008 - immutable
) -> list[HealthFinding]:
    """The findings of the checks named in a view, the worst first. Pure."""
    found = [HealthFinding(name, *finding) for name in known(names) for finding in _made(CHECKS[name], view, limits)]
    order = list(Severity)
    return sorted(found, key=lambda one: order.index(one.severity))


def _made(check: Check, view: ClusterView, limits: HealthThresholds) -> Iterator[_Finding]:
    hindered = [part for part in check.needs if part in view.unseen]
    if not hindered:
        yield from check.make(view, limits)
    elif not isinstance(view.unseen[hindered[0]], NeedsKRaft):
        yield _not_made(hindered[0], view.unseen[hindered[0]])


def _not_made(part: str, error: LogctlError) -> _Finding:
    if isinstance(error, AccessDenied) and error.kafka_name.endswith("AUTHORIZATION_FAILED"):
        sentence, hint = f"the health check is not permitted: {error.message}", NEEDS_RIGHT + RIGHTS[part]
        return _Finding(Severity.INFO, _CLUSTER, sentence, hint, obstacle=error, missing_right=RIGHTS[part])
    severity = Severity.INFO if isinstance(error, NotOffered) else Severity.WARNING
    return _Finding(severity, _CLUSTER, f"the health check could not run: {error.message}", error.hint, obstacle=error)


def verdict(findings: Iterable[HealthFinding]) -> str:
    """'healthy', 'degraded' or 'critical', as the worst of the findings is."""
    severities = {one.severity for one in findings}
    if Severity.CRITICAL in severities:
        return "critical"
    return "degraded" if Severity.WARNING in severities else "healthy"


def _brokers(ids: Sequence[int]) -> str:
    return ("broker " if len(ids) == 1 else "brokers ") + _listed(ids)


def _listed(things: Sequence[object]) -> str:
    text = ", ".join(str(one) for one in things[:_SHOWN])
    return text if len(things) <= _SHOWN else f"{text} and {len(things) - _SHOWN} more"
