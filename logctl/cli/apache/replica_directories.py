"""kafka-reassign-partitions: the `log_dirs` of a reassignment, which move replicas between a broker's directories."""

from __future__ import annotations

from collections.abc import Sequence

from logctl.admin.contexts.session import Session
from logctl.admin.moves.limits import GATES
from logctl.admin.moves.log_dir_moves import MoveBetweenLogDirs
from logctl.admin.moves.reassignments import TargetReplicas
from logctl.admin.moves.replica_paths import ReplicaPath, cancel_log_dir_moves, replica_paths
from logctl.admin.moves.throttles import LOG_DIR_RATE
from logctl.cli.apache.failures import ScriptFailure
from logctl.cli.apache.session import carry_out, change
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import by_topic


def throttle(session: Session, targets: Sequence[TargetReplicas], bytes_per_s: int) -> None:
    """Limit the brokers for which a directory is named, until --verify or --cancel."""
    if brokers := sorted({str(replica.broker) for replica in _look(session, targets)}):
        change(session, "config set", {"broker": brokers, "settings": {LOG_DIR_RATE: str(bytes_per_s)}})
    print(f"The replica-alter-dir throttle limit was set to {bytes_per_s} B/s")


def start(session: Session, targets: Sequence[TargetReplicas], timeout_s: float) -> None:
    """Begin the moves once the brokers have their new replicas. Raises ScriptFailure, and a broker's refusal."""
    from logctl.admin.runner import Confirmation, Origin, plan_change

    replicas = _when_created(session, targets, Deadline(timeout_s))
    if outdated := tuple(replica for replica in replicas if replica.future and replica.current == replica.wanted):
        carry_out(session, cancel_log_dir_moves(outdated), "logctl logdir move")
    for broker, path in sorted({(replica.broker, replica.wanted) for replica in replicas}):
        partitions = [replica.partition for replica in replicas if (replica.broker, replica.wanted) == (broker, path)]
        numbers = {topic: tuple(listed) for topic, listed in by_topic(partitions).items()}
        run = plan_change(session, MoveBetweenLogDirs(broker, numbers, path, None, GATES), Origin("logctl logdir move"))
        for error in run.start(Confirmation(yes=True)).values() if run.plan.steps else ():
            raise error
        for partition in partitions:
            _print_started(partition, broker, path)


def _when_created(session: Session, targets: Sequence[TargetReplicas], deadline: Deadline) -> list[ReplicaPath]:
    backoff = Backoff()
    while True:
        replicas = _look(session, targets)
        missing = ",".join(_name(replica) for replica in replicas if replica.current is None)
        if not missing:
            return replicas
        if deadline.expired:
            raise ScriptFailure(f"Timed out before log directory moves could be started for: {missing}")
        backoff.pause(deadline)


def verify(session: Session, targets: Sequence[TargetReplicas]) -> bool:
    """Print where each replica is; returns whether any has yet to arrive."""
    replicas = _look(session, targets)
    print("\n".join(map(_status, replicas)))
    return any(replica.future or not replica.current for replica in replicas)


def _status(replica: ReplicaPath) -> str:
    (topic, number), broker, wanted, current, future = replica
    if current is None:
        return f"Partition {topic}-{number} cannot be found in any live log directory on broker {broker}."
    if future == wanted:
        return f"Reassignment of replica {_name(replica)} is still in progress."
    if future:
        return f"Partition {topic}-{number} on broker {broker} is being moved to log dir {future} instead of {wanted}."
    if current != wanted:
        return f"Partition {topic}-{number} on broker {broker} is not being moved from log dir {current} to {wanted}."
    return f"Reassignment of replica {_name(replica)} completed successfully."


def cancel(session: Session, targets: Sequence[TargetReplicas]) -> bool:
    """Leave moving replicas where they are; returns whether there were any."""
    moving = tuple(replica for replica in _look(session, targets) if replica.future and replica.current)
    if moving:
        carry_out(session, cancel_log_dir_moves(moving), "logctl logdir move")
    for replica in moving:
        _print_started(replica.partition, replica.broker, replica.current)
    return bool(moving)


def _look(session: Session, targets: Sequence[TargetReplicas]) -> list[ReplicaPath]:
    return replica_paths(session.cluster, targets, session.renewed().deadline)


def _name(replica: ReplicaPath) -> str:
    return "-".join(map(str, (*replica.partition, replica.broker)))


def _print_started(partition: tuple[str, int], broker: int, path: str | None) -> None:
    topic, number = partition
    print(f"Successfully started moving log directory to {path} for replica {topic}-{number} with broker {broker} ")
