"""Moving replicas slowly: a limit for the bytes that a move may take from its brokers, and some partitions at a time.

    throttles.set       rates on the brokers that take part, and the replicas they hold for, named on their topics
    replicas.move ...   one step for each lot of partitions
    throttles.restore   everything as it was

The throttles are a resource of the plan that ends as it began. So the last step belongs to what is left when a plan was
interrupted, and verification finds a throttle that has stayed.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple, TypeVar

from logctl.admin.changes.operation import Change, Risk, Step, Undo
from logctl.admin.changes.snapshot import ObservedStates, Resource
from logctl.admin.cluster.deadline import Deadline
from logctl.admin.cluster.routing import Cluster
from logctl.admin.configs.amounts import is_small_rate, size_bytes, small_rate_warning
from logctl.admin.configs.changes import change_settings
from logctl.admin.configs.configs import Entity
from logctl.admin.moves.reassignments import TargetReplicas
from logctl.admin.moves.throttles import RATES, REPLICAS, replication_throttles
from logctl.errors import LogctlError, UsageError

THROTTLES: Final = Resource("throttles", "rates")
Moving = TypeVar("Moving")


class MoveLimits(NamedTuple):
    """`bytes_per_s`: what each broker may send, and take, for the move; `at_once`: how many partitions move at the same
    time. None: no limit."""

    bytes_per_s: int | None = None
    at_once: int | None = None

    def check(self) -> None:
        """Raises UsageError."""
        if self.bytes_per_s is not None and self.bytes_per_s <= 0:
            raise UsageError("the throttle must be more than 0", "write it as 50MiB")
        if self.at_once is not None and self.at_once <= 0:
            raise UsageError("at least one partition has to move at a time")

    def lots(self, moving: Sequence[Moving]) -> Iterator[Sequence[Moving]]:
        """What moves together."""
        size = self.at_once or max(1, len(moving))
        return (moving[start : start + size] for start in range(0, len(moving), size))

    def warnings(self) -> tuple[str, ...]:
        rate = self.bytes_per_s
        return (small_rate_warning("--throttle", rate, "the move"),) if rate is not None and is_small_rate(rate) else ()


def pace_of(throttle: str | None, batch: int | None) -> MoveLimits:
    """'50MiB' a second, and so many partitions at a time. Raises UsageError."""
    rate = None if throttle is None else size_bytes(throttle.removesuffix("/s"))
    if throttle is not None and rate is None:
        raise UsageError(f"--throttle {throttle}: this is not a rate", "write it as 50MiB, in bytes a second")
    return MoveLimits(None if rate is None else int(rate), batch)


class Copied(NamedTuple):
    """A partition that moves: the brokers that have it, and those that it is copied to."""

    target: TargetReplicas
    sources: tuple[int, ...]

    @property
    def added(self) -> tuple[int, ...]:
        return tuple(broker for broker in self.target.replicas if broker not in self.sources)


def throttled(
    steps: Iterable[Step], moving: Iterable[Copied], bytes_per_s: int, before: Any, leaves: int | None = None
) -> tuple[Change, list[Step]]:
    """The steps between setting the throttles and putting them back. `before`: the state of THROTTLES; `leaves`: a
    broker that will be gone when it is looked at again."""
    held_back = {"partitions": [[*one.target.place, list(one.sources), list(one.added)] for one in moving]}
    now = {**held_back, "bytes_per_s": bytes_per_s}
    then = {**held_back, "rates": before["rates"]}
    set_sentence = f"limit what the move may take from each broker to {bytes_per_s:,} bytes/s"
    set_back = "put the throttles of replication back to what they were"
    about = (THROTTLES,)
    limit = Step("throttles.set", set_sentence, now, Risk.SAFE, about, Undo("throttles.restore", set_back, then))
    lift = Step("throttles.restore", set_back, then, Risk.SAFE, about, Undo("throttles.set", set_sentence, now))
    stays = {"rates": {broker: rates for broker, rates in before["rates"].items() if broker != str(leaves)}}
    return Change(THROTTLES, stays, stays), [limit, *steps, lift]


# -- looking and doing -------------------------------------------------------------------------------------------------


def observe_throttles(cluster: Cluster, names: tuple[str, ...], deadline: Deadline) -> ObservedStates:
    """The rates of each broker: {"rates": {"1": {"leader.replication.throttled.rate": "9"}}}; None where unset."""
    cluster.refresh(deadline)
    found = replication_throttles(cluster, (), deadline).brokers
    rates = {str(one): {name: _text(found.get(one, {}).get(name)) for name in RATES} for one in sorted(cluster.brokers)}
    return ObservedStates({name: {"rates": rates} for name in names}, {})


def _text(rate: int | None) -> str | None:
    return None if rate is None else str(rate)


def set_throttles(
    cluster: Cluster, arguments: Mapping[str, Any], deadline: Deadline, dry: bool
) -> dict[Resource, LogctlError | None]:
    """The action that limits the brokers which take part in a move."""
    rate = str(int(arguments["bytes_per_s"]))
    brokers = {broker for _, _, sources, added in arguments["partitions"] for broker in (*sources, *added)}
    rates = {str(broker): dict.fromkeys(RATES, rate) for broker in sorted(brokers)}
    return _change(cluster, arguments, "append", rates, deadline, dry)


def restore_throttles(
    cluster: Cluster, arguments: Mapping[str, Any], deadline: Deadline, dry: bool
) -> dict[Resource, LogctlError | None]:
    """The action that puts back what `set_throttles` has changed."""
    brokers = {str(broker) for _, _, sources, added in arguments["partitions"] for broker in (*sources, *added)}
    rates = {
        broker: {name: arguments["rates"].get(broker, {}).get(name) for name in RATES}
        for broker in sorted(brokers & {str(one) for one in cluster.refresh(deadline).brokers})
    }
    return _change(cluster, arguments, "subtract", rates, deadline, dry)


def _change(
    cluster: Cluster,
    arguments: Mapping[str, Any],
    edit: str,
    rates: Mapping[str, Mapping[str, str | None]],
    deadline: Deadline,
    dry: bool,
) -> dict[Resource, LogctlError | None]:
    each = [
        *({**Entity("topic", topic)._asdict(), "changes": changes} for topic, changes in _named(arguments, edit)),
        *({**Entity("broker", broker)._asdict(), "changes": dict(changes)} for broker, changes in rates.items()),
    ]
    outcomes = change_settings(cluster, {"each": each}, deadline, dry)
    return {THROTTLES: next((error for error in outcomes.values() if error is not None), None)}


def _named(arguments: Mapping[str, Any], edit: str) -> Iterator[tuple[str, dict[str, Any]]]:
    """For each topic the replicas that are held back, as partition:broker: those that send, and those that take."""
    by_topic: dict[str, tuple[list[str], list[str]]] = {}
    for topic, number, sources, added in arguments["partitions"]:
        sending, taking = by_topic.setdefault(str(topic), ([], []))
        sending += [f"{number}:{broker}" for broker in sources]
        taking += [f"{number}:{broker}" for broker in added]
    for topic, both in by_topic.items():
        yield topic, {name: {edit: entries} for name, entries in zip(REPLICAS, both, strict=True) if entries}


ACTIONS: Final = {"set": set_throttles, "restore": restore_throttles}
