"""Passes the rounds of a health watch to the senders of all URLs, and sends test messages."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.evidence import GROUPS, Evidence
from logctl.admin.health.causes.listing import HEALTH
from logctl.admin.health.causes.mutes import with_mutes
from logctl.admin.health.causes.unreachable import unreachable_cause
from logctl.admin.health.notifications.delivery import NotificationSender
from logctl.admin.health.notifications.endings import (
    deleted_groups,
    gaps_of,
    has_recovered,
    with_earlier_resets,
)
from logctl.admin.health.notifications.messages import Notification, notification_of
from logctl.admin.health.notifications.problems import WatchRound, problem_key
from logctl.admin.health.notifications.receivers import NotificationReceiver, receivers_of
from logctl.admin.health.notifications.scope import WatchScope
from logctl.admin.health.notifications.state_file import WatchStateFile
from logctl.admin.listings.listing import View
from logctl.client.deadline import Deadline, now_ms
from logctl.common.advice import advising
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.common.patterns import EVERYTHING, pattern_findings
from logctl.common.system.folders import state_home

_RIGHTS_S: Final = 5.0


class HealthNotifier:
    """Reads the rounds of a watch. A cluster that cannot be read is a problem, also in the first round."""

    def __init__(
        self, session: Session, senders: Sequence[NotificationSender], interval_s: float, scope: WatchScope
    ) -> None:
        self._scope = scope
        self._unverified = {"group": scope.groups, "topic": scope.topics}
        self._session = session
        self._senders = senders
        self._interval_ms = round(interval_s * 1000)
        self._evidence: Evidence | None = None

    def look(self, read: Callable[[Session], View]) -> View:
        """Read a round, and return its view with the failing URLs as errors. Raises UsageError for a bad argument."""
        try:
            view = read(self._session.renewed())
            health = self._round_of(view)
        except LogctlError as error:
            if isinstance(error, UsageError) and self._evidence is None:
                raise
            view = HEALTH.view([], {"": error}, cluster_id=self._session.cluster.cluster_id)
            health = self._unread_round(error)
        self._session.close_services()  # a service may return at another address
        for sender in self._senders:
            sender.add(health)
        failures = {sender.label: failure for sender in self._senders if (failure := sender.failure)}
        return view._replace(errors={**view.errors, **failures})

    def _round_of(self, view: View) -> WatchRound:
        [item], evidence = view.items, view.observed
        self._verify_patterns(evidence)
        if self._evidence is None and not evidence.limits.max_silence_ms:
            self._session.front_end.note("to hear of a stopped producer, add --max-silence TOPIC=DURATION")
        self._evidence = evidence
        problems = [problem for sender in self._senders for problem in sender.open_problems]
        evidence = with_earlier_resets(self._session.cluster, evidence, problems, Deadline(_RIGHTS_S))
        gaps, deleted = (
            gaps_of(evidence),
            deleted_groups(self._session.cluster, evidence, problems, Deadline(_RIGHTS_S)),
        )
        judge = partial(has_recovered, evidence, gaps, deleted)
        open_keys = {problem_key(problem.cause) for problem in problems}  # a cause's subject can change
        causes = [cause for cause in item["causes"] if self._scope.includes(cause) or problem_key(cause) in open_keys]
        return WatchRound(evidence.now_ms, self._interval_ms, causes, judge, gaps)

    def _verify_patterns(self, evidence: Evidence) -> None:
        """Warn once of each pattern that matches nothing, as soon as the names are known. In the first round, raises
        UsageError for a regular expression."""
        names: dict[str, Iterable[str]] = {}
        if evidence.complete or evidence.view.topics:
            names["topic"] = evidence.view.topics
        if evidence.has_groups and GROUPS not in evidence.unread:
            names["group"] = evidence.listed_groups
        for noun, existing in names.items():
            for finding in pattern_findings(self._unverified.pop(noun, ()), existing, noun, f"--notify-{noun}"):
                if finding.is_regex and self._evidence is None:
                    raise finding.refusal()
                if finding.pattern != EVERYTHING:
                    self._session.front_end.warn(finding.sentence)

    def _unread_round(self, error: LogctlError) -> WatchRound:
        settings, last, at_ms = self._session.connection_settings, self._evidence, now_ms()
        view = last.view if last else None
        cause = unreachable_cause(error, settings.addresses, view, is_routed=bool(settings.route_options))
        mutes = {name: mute for name, mute in last.mutes.items() if mute.until_ms > at_ms} if last else {}
        causes = with_mutes([cause], mutes)
        return WatchRound(at_ms, self._interval_ms, causes, lambda problem: None)


@contextmanager
def notifying(
    session: Session,
    sources: Sequence[str],
    checks: Sequence[str],
    interval_s: float,
    scope: WatchScope,
    remind_s: float | None,
) -> Iterator[HealthNotifier]:
    """Run a sender for each URL. Raises UsageError, and OperationFailed if the same watch is already running."""
    session = _with_explicit_target(session)
    compose = partial(notification_of, cluster=_cluster_name(session), target=session.target)
    watch = " ".join([session.context or _addresses(session), *sorted(set(checks)), *scope.state_words])
    remind_ms = None if remind_s is None else max(1, round(remind_s * 1000))
    with advising(session.target), ExitStack() as stack:
        senders = []
        for receiver in receivers_of(sources, session.ask):
            file = WatchStateFile(_folder() / f"{receiver.fingerprint(watch)}.json", session.front_end.warn)
            stack.callback(file.close)
            if not file.claim():
                raise OperationFailed(
                    f"another watch of {_cluster_name(session)} already notifies {receiver.label}",
                    "stop that watch first, or leave out --notify",
                )
            _warn_of_limits(session, receiver, reminds=remind_ms is not None)
            sender = NotificationSender(receiver, file, compose, session.front_end, remind_ms)
            senders.append(stack.enter_context(closing(sender)))
        if scope.is_limited:
            session.front_end.note("problems of the whole cluster, its brokers and its services are sent too")
        yield HealthNotifier(session, senders, interval_s, scope)


def send_test_message(session: Session, sources: Sequence[str]) -> list[OperationFailed]:
    """Send a test message to each URL once, and return the failures. Pagers ignore mere information."""
    title, lines = f"{_cluster_name(session)}: test message", ["logctl can send notifications to this address."]
    failures = []
    for receiver in receivers_of(sources, session.ask):
        _warn_of_limits(session, receiver, reminds=False)
        test = Notification("warning" if receiver.pager else "info", title, lines, alert="logctl-test")
        try:
            receiver.send(test._replace(cluster=_cluster_name(session)))
            session.front_end.note(f"notified {receiver.label}: {title}")
        except OperationFailed as error:
            failures.append(error)
    return failures


def _warn_of_limits(session: Session, receiver: NotificationReceiver, *, reminds: bool) -> None:
    for limit in receiver.pager.limits(reminds=reminds) if receiver.pager else ():
        session.front_end.warn(f"{receiver.label}: {limit}")


def _with_explicit_target(session: Session) -> Session:
    """Make the commands of remedies name the cluster: a message's reader may have another current context."""
    target = session.target
    if not (target.context or target.bootstrap):
        target = target._replace(context=session.context, bootstrap=None if session.context else _addresses(session))
    return session._replace(target=target)


def _addresses(session: Session) -> str:
    return ",".join(sorted(map(str, session.connection_settings.addresses)))


def _cluster_name(session: Session) -> str:
    return session.context or _addresses(session).partition(",")[0]


def _folder() -> Path:
    return state_home() / "notifications"
