"""Broker heartbeats: live brokers, and those whose session has expired (KIP-631).

Theory of operation
-------------------
A broker's heartbeats report how far it has read the metadata log, and which state it wants. It is unfenced once it has
read its own registration: then it has everything that was decided before. It is fenced when it asks for that, when none
of its log directories works, or when its session ends: no heartbeat arrived for broker.session.timeout.ms.

A broker that wants to stop is marked as shutting down, and the partitions it leads get other leaders. By its next
heartbeat that is committed, and it may stop unless other replicas could still take over more. Partitions whose last
in-sync replica it has stay without a leader until it returns: no other replica could lead them, however long it
stayed.

Sessions live in memory, on the leader of the quorum alone: a new leader gives every unfenced broker the time of one
session. While a session lasts, no other broker may register under its id.

A session is short for a broker whose machine does not answer or that has started again, and for a broker that falls
silent in a punctual cluster (`punctuality.py`). Fencing a broker that was only slow moves partitions, which is more
work for a cluster that is already overloaded. So when a broker returns that was fenced after a full session, all
sessions become twice as long, and shrink again while no session expires. Otherwise each fencing could cause the next. A
configured broker.session.timeout.ms is never changed in either way.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from logctl.engine.controller.brokers import fence_broker
from logctl.engine.controller.decision import Controller, Decision
from logctl.engine.controller.directories import all_failed, reported_directories
from logctl.engine.controller.election_rules import ElectionRules
from logctl.engine.controller.image import BrokerRegistration, Image
from logctl.engine.controller.partition_change_builder import leaders_for_leaderless, without
from logctl.engine.controller.punctuality import HANG_MS, LATE_MS, Punctuality
from logctl.engine.controller.replay import apply
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.broker_heartbeat import BrokerHeartbeatRequest, BrokerHeartbeatResponse
from logctl.wire.stored.broker_registration_change_record import BrokerRegistrationChangeRecord

UNFENCE = -1
SHUTTING_DOWN = 1
_SHORT_SESSION_MS: Final = 1500
"""The session of a broker that is probably lost."""
_REGULAR_AFTER: Final = 4
"""With fewer heartbeats in a row on time, a broker's silence must last twice as long to count as a hang."""
_FIRST_HEARTBEAT_MS: Final = 300
_FINDING_SUCCESSOR_MS: Final = 2000
"""A controller that was only busy needs so long to find its successor, before it can send a heartbeat."""
_LONGEST_STRETCH: Final = 8
_STRETCH_HALVED_AFTER_MS: Final = 300_000


def heartbeat(controller: Controller, request: BrokerHeartbeatRequest) -> Decision[BrokerHeartbeatResponse]:
    """What becomes of a broker that says how it is. Raises WireError for one that is not registered so."""
    broker = controller.image.brokers.get(request.broker_id)
    if broker is None:
        raise WireError(errors.BROKER_ID_NOT_REGISTERED, f"Broker {request.broker_id} is not registered")
    if broker.epoch != request.broker_epoch:
        raise WireError(
            errors.STALE_BROKER_EPOCH,
            f"Broker {request.broker_id} sent a heartbeat whose broker epoch differs from its registration",
        )
    caught_up = request.current_metadata_offset >= broker.epoch
    terms = ElectionRules(controller)
    records = reported_directories(terms, broker, request.offline_log_dirs, request.cordoned_log_dirs)
    if records:
        controller = controller._replace(image=apply(controller.image, records))
    moves = _wanted_changes(controller, broker, request, caught_up)
    after = apply(controller.image, moves) if moves else controller.image
    response = BrokerHeartbeatResponse(
        is_caught_up=caught_up,
        is_fenced=after.brokers[broker.broker_id].fenced,
        should_shut_down=request.want_shut_down and not moves and not leads_what_others_could(after, broker.broker_id),
    )
    return Decision([*records, *moves], response)


def _wanted_changes(
    controller: Controller, broker: BrokerRegistration, request: BrokerHeartbeatRequest, caught_up: bool
) -> list[Any]:
    if request.want_shut_down:
        return _begin_shutdown(controller, broker)
    if request.want_fence or all_failed(broker, request.offline_log_dirs):
        return [] if broker.fenced else fence_broker(controller, broker.broker_id).records
    return _unfence(controller, broker) if broker.fenced and caught_up else []


def _unfence(controller: Controller, broker: BrokerRegistration) -> list[Any]:
    """Unfence a broker, and give leaders to partitions that waited for it."""
    change = BrokerRegistrationChangeRecord(broker_id=broker.broker_id, broker_epoch=broker.epoch, fenced=UNFENCE)
    return [change, *leaders_for_leaderless(ElectionRules(controller).after([change]), broker.broker_id)]


def _begin_shutdown(controller: Controller, broker: BrokerRegistration) -> list[Any]:
    if broker.in_controlled_shutdown or broker.fenced:
        return []
    change = BrokerRegistrationChangeRecord(
        broker_id=broker.broker_id, broker_epoch=broker.epoch, in_controlled_shutdown=SHUTTING_DOWN
    )
    return [change, *without(ElectionRules(controller).after([change]), broker.broker_id)]


def leads_what_others_could(image: Image, broker_id: int) -> bool:
    """Does the broker lead a partition that another in-sync replica may lead?"""
    active = {broker.broker_id for broker in image.active_brokers()} - {broker_id}
    return any(
        partition.leader == broker_id and not active.isdisjoint(partition.isr)
        for topic in image.topics.values()
        for partition in topic.partitions.values()
    )


class Sessions:
    """The time of each broker's last heartbeat, in the memory of one leader of the quorum. With `adapts`, sessions
    are longer while the cluster is overloaded, and short for a broker that is probably lost or hangs."""

    def __init__(self, timeout_ms: int, *, adapts: bool = False, punctuality: Punctuality | None = None) -> None:
        self.timeout_ms = timeout_ms
        """The current length of a session."""
        self._adapts = adapts
        self._punctuality = punctuality
        self._shortest_ms = timeout_ms
        self._shrink_ms = 0
        self._heartbeat_ms: dict[int, int] = {}
        self._on_time: dict[int, int] = {}
        """By broker, how many heartbeats in a row were on time."""
        self._doubted: set[int] = set()
        """The brokers that are probably lost, until their next heartbeat."""
        self._presumed: set[int] = set()
        """The brokers whose session only comes from `adopt`."""
        self._expired: dict[int, int] = {}
        """The brokers that were fenced although their machine answered, with the length of the session they had."""

    def begin(self, brokers: Iterable[int], now_ms: int) -> None:
        """This node became the controller: these brokers have the time of one session."""
        self._heartbeat_ms = dict.fromkeys(brokers, now_ms)
        self._on_time.clear()
        self._doubted.clear()
        self._presumed.clear()
        self._expired.clear()

    def continue_from(self, broker_id: int, heard_ms: int, now_ms: int) -> None:
        """The former leader of the quorum has been silent since `heard_ms`, which counts against its broker. After a
        long election it may have been waiting like all others."""
        if broker_id in self._heartbeat_ms and self._adapts and now_ms - heard_ms < 2 * HANG_MS:
            self._on_time[broker_id] = _REGULAR_AFTER
            if not self._is_punctual(now_ms):
                heard_ms = min(heard_ms + _FINDING_SUCCESSOR_MS, now_ms)
            earliest_ms = now_ms - self.timeout_of(broker_id, now_ms) + _FIRST_HEARTBEAT_MS
            self._heartbeat_ms[broker_id] = max(heard_ms, earliest_ms)

    def adopt(self, broker_id: int, now_ms: int) -> None:
        """Give an unfenced broker a session if it has none. After a restart of all nodes, the controller takes office
        before the records that name the brokers are committed, and a broker that does not return must be fenced."""
        if broker_id not in self._heartbeat_ms:
            self._heartbeat_ms[broker_id] = now_ms
            self._presumed.add(broker_id)

    def is_presumed(self, broker_id: int) -> bool:
        return broker_id in self._presumed

    def extend(self, for_ms: int, now_ms: int) -> None:
        """No heartbeat could be received for that long, so it does not count."""
        self._heartbeat_ms = {
            one: min(heartbeat_ms + for_ms, now_ms) for one, heartbeat_ms in self._heartbeat_ms.items()
        }

    def timeout_of(self, broker_id: int, now_ms: int) -> int:
        """The length of the broker's session."""
        if self.is_doubted(broker_id):
            return _SHORT_SESSION_MS
        on_time = self._on_time.get(broker_id, 0)
        if not on_time or not self._is_punctual(now_ms):
            return self.timeout_ms
        return HANG_MS if on_time >= _REGULAR_AFTER else 2 * HANG_MS

    def is_doubted(self, broker_id: int) -> bool:
        """Whether the broker has a short session because it is unreachable or has restarted."""
        return self._adapts and broker_id in self._doubted

    def _is_punctual(self, now_ms: int) -> bool:
        return self._adapts and self._punctuality is not None and self._punctuality.holds(now_ms)

    def lasts(self, broker_id: int, now_ms: int) -> bool:
        """Whether the broker has a session."""
        heartbeat_ms = self._heartbeat_ms.get(broker_id)
        return heartbeat_ms is not None and now_ms - heartbeat_ms < self.timeout_of(broker_id, now_ms)

    def note_restart(self, broker_id: int) -> None:
        """A new process registers with the broker's log directories, whose locks the previous process would still hold.
        Only a copy of the directories could have both running, and then heartbeats arrive within the short session."""
        self._expired.pop(broker_id, None)
        self._on_time.pop(broker_id, None)
        self._doubted.add(broker_id)

    def touch(self, broker_id: int, now_ms: int) -> None:
        """A heartbeat has arrived."""
        self._note_gap(broker_id, now_ms)
        self._heartbeat_ms[broker_id] = now_ms
        self._doubted.discard(broker_id)
        self._presumed.discard(broker_id)
        if too_short_ms := self._expired.pop(broker_id, 0):
            self._resize(max(self.timeout_ms, 2 * too_short_ms), now_ms)
        elif now_ms >= self._shrink_ms:
            self._resize(self.timeout_ms // 2, now_ms)

    def _note_gap(self, broker_id: int, now_ms: int) -> None:
        """The first heartbeat at this controller, or after a fencing, shows nothing about the cluster's load."""
        on_time = self._on_time.get(broker_id)
        if on_time is not None and now_ms - self._heartbeat_ms[broker_id] <= LATE_MS:
            self._on_time[broker_id] = on_time + 1
            return
        self._on_time[broker_id] = 0
        if on_time is not None and self._punctuality is not None:
            self._punctuality.note_late(now_ms)

    def _resize(self, timeout_ms: int, now_ms: int) -> None:
        if self._adapts:
            self.timeout_ms = min(max(timeout_ms, self._shortest_ms), self._shortest_ms * _LONGEST_STRETCH)
        self._shrink_ms = now_ms + _STRETCH_HALVED_AFTER_MS

    def note_unreachable(self, broker_id: int) -> None:
        """The broker's machine does not answer."""
        self._doubted.add(broker_id)

    def expire(self, broker_id: int, now_ms: int) -> None:
        """The broker is fenced for want of heartbeats."""
        if self.timeout_of(broker_id, now_ms) == self.timeout_ms:
            self._expired[broker_id] = self.timeout_ms
        self.forget(broker_id)

    def forget(self, broker_id: int) -> None:
        self._heartbeat_ms.pop(broker_id, None)
        self._on_time.pop(broker_id, None)

    def ended(self, image: Image, now_ms: int) -> list[BrokerRegistration]:
        """The unfenced brokers whose session has expired, longest first."""
        late = [
            (heartbeat_ms, one)
            for one, heartbeat_ms in self._last_heartbeats(image)
            if now_ms - heartbeat_ms >= self.timeout_of(one, now_ms)
        ]
        return [image.brokers[one] for _, one in sorted(late)]

    def silent(self, image: Image, now_ms: int, for_ms: int) -> list[int]:
        """The unfenced brokers without a heartbeat for so long."""
        return [one for one, heartbeat_ms in self._last_heartbeats(image) if now_ms - heartbeat_ms >= for_ms]

    def next_silence_ms(self, image: Image, for_ms: int) -> int | None:
        """When the first broker will have sent no heartbeat for so long, if none arrives."""
        return min((heartbeat_ms + for_ms for _, heartbeat_ms in self._last_heartbeats(image)), default=None)

    def _last_heartbeats(self, image: Image) -> list[tuple[int, int]]:
        """The unfenced brokers with the time of their last heartbeat. The session of an only broker never expires,
        because no other could lead instead."""
        brokers = image.brokers
        if len(brokers) < 2:
            return []
        return [(one, ms) for one, ms in self._heartbeat_ms.items() if one in brokers and not brokers[one].fenced]
