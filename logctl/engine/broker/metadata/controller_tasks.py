"""Periodic tasks of the active controller: session expiry, preferred leaders, unclean elections, expired tokens.

Theory of operation
-------------------
A new controller starts with no memory: unfenced brokers get the time of one session, and all periods begin anew. A
broker whose session expires is fenced. Time in which this node could not receive heartbeats, because it was busy or
suspended, does not count. Neither does a stalled commit: a broker sends its next heartbeat only after the response to
the previous one, and responses wait for earlier decisions to be committed.

The controller probes each broker (`network/peers.py`), and repeats that for brokers that have missed a heartbeat. When
the process has ended, the session ends at once. When the machine does not answer, a short session applies. A broker
that is only slow has the whole session, and one that hangs a short one (`controller/punctuality.py`).

A controller that is no broker need not be able to reach the brokers. It probes a broker also when the broker's
connection closes, and believes a probe only of a broker that has missed a heartbeat or closed its connection.

Every leader.imbalance.check.interval.seconds preferred replicas become leaders again (auto.leader.rebalance.enable).
Every unclean.leader.election.interval.ms partitions without a leader are looked at. When there was more to do than fits
in one decision, the rest follows soon.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.metadata.leader_watch import LeaderWatch
from logctl.engine.broker.metadata.log_elections import LogElections
from logctl.engine.broker.metadata.stall_reports import StallReports
from logctl.engine.controller.brokers import fence_broker
from logctl.engine.controller.decision import Controller, Decision
from logctl.engine.controller.heartbeats import Sessions
from logctl.engine.controller.preferred_leaders import MOST_AT_ONCE, elect_preferred_leaders, fill_leaderless
from logctl.engine.controller.punctuality import LATE_MS, Punctuality
from logctl.engine.controller.versions import ENGINE_FEATURE
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import NodeSettings
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.controller.image import BrokerRegistration
    from logctl.wire.messages.broker_registration import BrokerRegistrationRequest

_CONTINUE_MS: Final = 1000
_LOOK_INTERVAL_MS: Final = 100
_STALL_MS: Final = 500
_SESSION: Final = "broker.session.timeout.ms"
_FETCH_TIMEOUT: Final = "controller.quorum.fetch.timeout.ms"


class ControllerTasks:
    """While this node does not lead the quorum, it only watches the leader."""

    def __init__(self, metadata: MetadataLog, settings: NodeSettings, log_event: Callable[[str, str], None]) -> None:
        self.probe: Callable[[int], None] = lambda broker_id: None
        """Keeps a connection to a broker; `connection_refused` is called when its process has ended."""
        self._ticked_ms = metadata.clock()
        self.punctuality = punctuality = Punctuality(self._ticked_ms)
        adapts = not settings.is_set(_SESSION)
        self.sessions = Sessions(settings.integer(_SESSION), adapts=adapts, punctuality=punctuality)
        self._leader_watch = LeaderWatch(metadata, punctuality, adapts=not settings.is_set(_FETCH_TIMEOUT))
        self._suspects: set[int] = set()
        """The brokers that have missed a heartbeat or closed their connection, until their next heartbeat."""
        self._logged_session_ms = self.sessions.timeout_ms
        self._heartbeat_interval_ms = settings.integer("broker.heartbeat.interval.ms")
        self._metadata = metadata
        self._settings = settings
        self._log_event = log_event
        self.log_elections = LogElections(metadata, log_event)
        self.stall_reports = StallReports(log_event)
        self._unheard = set(metadata.stored_image.brokers)
        self._epoch = -1
        self._high_watermark = 0
        self._committed_ms = 0
        """When the high watermark last moved, or was at the end of the log."""
        self._probed_brokers: object = None
        self._being_fenced: set[int] = set()
        self._look_ms: int | None = 0
        """When the sessions are looked at again: not with every request, whose cost would grow with the cluster."""
        self._rebalance_ms = 0
        self._unclean_election_ms = 0
        self._token_expiry_ms: int | None = None

    def tick(self, now_ms: int) -> None:
        """Do what is due."""
        metadata = self._metadata
        self.punctuality.note_tick(now_ms - self._ticked_ms, now_ms)
        if not metadata.is_leader:
            self._epoch, self._ticked_ms = -1, now_ms
            if metadata.high_watermark:  # an earlier controller has heard the brokers
                self._unheard.clear()
            self._leader_watch.tick(now_ms)
            return
        if self._epoch != metadata.epoch:
            self._begin(now_ms)
        else:
            self._extend_sessions(now_ms)
        self._ticked_ms = now_ms
        if self._high_watermark != metadata.high_watermark or metadata.high_watermark >= metadata.log_end:
            self._high_watermark, self._committed_ms = metadata.high_watermark, now_ms
        self._watch_brokers(now_ms)
        if (due_ms := self.log_elections.next_deadline_ms()) is not None and now_ms >= due_ms:
            self._decide(self.log_elections.elect)
        if now_ms >= self._rebalance_ms:
            self._rebalance_ms = now_ms + self._balance_period_ms()
            if self._settings.flag("auto.leader.rebalance.enable"):
                self._decide(elect_preferred_leaders, self._rebalanced)
        if now_ms >= self._unclean_election_ms:
            self._unclean_election_ms = now_ms + self._settings.integer("unclean.leader.election.interval.ms")
            self._decide(fill_leaderless, self._elected)
        if self._token_expiry_ms is not None and now_ms >= self._token_expiry_ms:
            from logctl.engine.controller.delegation_tokens import remove_expired  # loads OpenSSL

            self._token_expiry_ms = now_ms + self._settings.integer("delegation.token.expiry.check.interval.ms")
            self._decide(remove_expired)

    def _extend_sessions(self, now_ms: int) -> None:
        """This node was busy, suspended or unable to commit for several heartbeats: sessions stand still."""
        stall_ms = max(_STALL_MS, 2 * self._heartbeat_interval_ms)
        if now_ms - self._committed_ms > stall_ms:
            self.sessions.extend(now_ms - self._ticked_ms, now_ms)
            self.punctuality.note_late(now_ms)

    def unheard_brokers(self) -> frozenset[int]:
        """Return the brokers without a heartbeat so far, if this is the first controller since the node's start."""
        return frozenset(self._unheard)

    def heartbeat_arrived(self, broker_id: int, now_ms: int) -> None:
        self._unheard.discard(broker_id)
        self._suspects.discard(broker_id)
        self.sessions.touch(broker_id, now_ms)

    def connection_closed(self, broker_id: int) -> None:
        """The connection on which this node fetches the metadata log is closed."""
        if self._has_session(broker_id):
            self._suspects.add(broker_id)
            self.probe(broker_id)

    def _believes_probe(self, broker_id: int) -> bool:
        """A firewall may stand between a controller and the brokers, but not between voters or between brokers."""
        metadata = self._metadata
        must_be_reachable = metadata.raft.node_id in metadata.image.brokers or broker_id in metadata.raft.voters
        return self._has_session(broker_id) and (must_be_reachable or broker_id in self._suspects)

    def connection_refused(self, broker_id: int) -> None:
        """A connection to this broker was refused: its process is gone."""
        if self._believes_probe(broker_id):
            self.sessions.forget(broker_id)
            self._begin_fencing(broker_id, f"No process listens at the address of broker {broker_id}")

    def machine_unreachable(self, broker_id: int) -> None:
        """This broker's machine has not answered a probe."""
        if self._believes_probe(broker_id) and _is_logctl(self._metadata.image.brokers[broker_id]):
            self.sessions.note_unreachable(broker_id)
            self._look_ms = 0

    def is_id_in_use(self, request: BrokerRegistrationRequest, now_ms: int) -> bool:
        """Whether another process has a session under the id that this request registers."""
        before = self._metadata.image.brokers.get(request.broker_id)
        if before is not None and _is_logctl(before) and not set(before.log_dirs).isdisjoint(request.log_dirs):
            self.sessions.note_restart(request.broker_id)
        return self.sessions.lasts(request.broker_id, now_ms) and not self.sessions.is_presumed(request.broker_id)

    def _has_session(self, broker_id: int) -> bool:
        is_active = self._metadata.is_leader and self._epoch == self._metadata.epoch
        return is_active and self.sessions.lasts(broker_id, self._metadata.clock()) and self._is_unfenced(broker_id)

    def next_deadline_ms(self) -> int | None:
        if self._epoch < 0:
            return self._leader_watch.next_deadline_ms(self._ticked_ms)
        dues_ms = self._look_ms, self._rebalance_ms, self._unclean_election_ms, self._token_expiry_ms
        return min(due for due in (*dues_ms, self.log_elections.next_deadline_ms()) if due is not None)

    def _watch_brokers(self, now_ms: int) -> None:
        image, sessions = self._metadata.image, self.sessions
        if self._probed_brokers is not image.brokers:
            self._probed_brokers, self._look_ms = image.brokers, 0
            for broker_id in filter(self._is_unfenced, sorted(image.brokers.keys() - self._being_fenced)):
                sessions.adopt(broker_id, now_ms)
                self.probe(broker_id)
        if self._look_ms is None or now_ms < self._look_ms:
            return
        self._log_session_change()
        if len(sessions.silent(image, now_ms, LATE_MS)) > 1:  # two nodes seldom hang at once
            self.punctuality.note_late(now_ms)
        self._end_sessions(now_ms)
        missed_ms = min(self._heartbeat_interval_ms * 3 // 2, sessions.timeout_ms)
        for broker_id in sessions.silent(image, now_ms, missed_ms):
            self._suspects.add(broker_id)
            self.probe(broker_id)
        silent_ms = sessions.next_silence_ms(image, missed_ms)
        self._look_ms = None if silent_ms is None else max(silent_ms, now_ms + _LOOK_INTERVAL_MS)

    def _log_session_change(self) -> None:
        before_ms, session_ms = self._logged_session_ms, self.sessions.timeout_ms
        if session_ms != before_ms:
            self._logged_session_ms = session_ms
            grew = session_ms > before_ms
            reason = "A fenced broker was only slow, not down" if grew else "No slow broker was fenced recently"
            change = f"{'raised' if grew else 'lowered'} the broker session timeout to {session_ms} ms"
            self._log_event("controller", f"{reason}, so the controller {change}")

    def _is_unfenced(self, broker_id: int) -> bool:
        broker = self._metadata.image.brokers.get(broker_id)
        return broker is not None and not broker.fenced

    def _begin(self, now_ms: int) -> None:
        self._epoch = self._metadata.epoch
        self._probed_brokers = None
        self._being_fenced.clear()
        self._committed_ms = now_ms
        unfenced = [one.broker_id for one in self._metadata.image.brokers.values() if not one.fenced]
        self.sessions.begin(unfenced, now_ms)
        self.sessions.continue_from(self._leader_watch.leader_id, self._leader_watch.heard_ms, now_ms)
        self._suspects.clear()
        self._token_expiry_ms = now_ms if self._metadata.rules.tokens.secret_key else None
        self._rebalance_ms = now_ms + self._balance_period_ms()
        self._unclean_election_ms = now_ms + self._settings.integer("unclean.leader.election.interval.ms")

    def _balance_period_ms(self) -> int:
        return self._settings.integer("leader.imbalance.check.interval.seconds") * 1000

    def _end_sessions(self, now_ms: int) -> None:
        sessions = self.sessions
        for ended in sessions.ended(self._metadata.image, now_ms):
            broker_id = ended.broker_id
            session_ms = sessions.timeout_of(broker_id, now_ms)
            reason = f"Broker {broker_id} has sent no heartbeat for {session_ms} ms"
            if broker_id in self.stall_reports.stalled(now_ms):
                sessions.forget(broker_id)  # its return is no sign of an overload
                self._begin_fencing(broker_id, f"{reason}, and its disk has stalled")
                continue
            if sessions.is_doubted(broker_id):
                reason += ", and is unreachable or has restarted"
            elif session_ms < sessions.timeout_ms:
                reason += " while all other nodes are on time, so it probably hangs"
            sessions.expire(broker_id, now_ms)
            self._begin_fencing(broker_id, reason)

    def _begin_fencing(self, broker_id: int, reason: str) -> None:
        self._log_event("controller", f"{reason}: the broker is fenced")
        self._being_fenced.add(broker_id)
        self._decide(
            partial(_fence, broker_id, self.unheard_brokers()), lambda decision: self._being_fenced.discard(broker_id)
        )

    def _rebalanced(self, decision: Decision[Any]) -> None:
        if decision.response:
            self._log_event("controller", f"Elected preferred leaders for {decision.response} partition(s)")
        if decision.response == MOST_AT_ONCE:
            self._rebalance_ms = self._metadata.clock() + _CONTINUE_MS

    def _elected(self, decision: Decision[Any]) -> None:
        if decision.response:
            self._log_event("controller", f"Elected leaders for {decision.response} leaderless partition(s)")
        if decision.response == MOST_AT_ONCE:
            self._unclean_election_ms = self._metadata.clock() + _CONTINUE_MS

    def _decide(
        self,
        decide: Callable[[Controller], Decision[Any]],
        done: Callable[[Decision[Any]], None] = lambda decision: None,
    ) -> None:
        try:
            self._metadata.decide(decide, done)
        except WireError as error:
            self._log_event("controller", f"A periodic controller task failed: {error.message}")


def _is_logctl(broker: BrokerRegistration) -> bool:
    """Brokers of Apache Kafka send too few heartbeats for a short session."""
    return ENGINE_FEATURE in broker.features


def _fence(broker_id: int, unheard: frozenset[int], controller: Controller) -> Decision[Any]:
    """Meanwhile it may have been fenced, or forgotten, by a decision that is not committed yet."""
    broker = controller.image.brokers.get(broker_id)
    return Decision([], None) if broker is None or broker.fenced else fence_broker(controller, broker_id, unheard)
