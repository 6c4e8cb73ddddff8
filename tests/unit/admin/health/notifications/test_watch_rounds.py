"""What a round of a watch passes to the senders, and when the lag of a group has ended."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.contexts.session import FrontEnd
from logctl.admin.groups.commit_pattern import PATIENCE_S
from logctl.admin.health.causes.evidence import GROUPS, Evidence
from logctl.admin.health.causes.model import cause
from logctl.admin.health.notifications import endings, notifier
from logctl.admin.health.notifications.problems import Problem
from logctl.admin.health.notifications.scope import WatchScope
from logctl.admin.lag.verdict import LagVerdict
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit, MemberChange
from logctl.common.errors import AccessDenied, OperationFailed, UsageError

NOW_MS = 1_000_000
OURS, THEIRS = (cause("group-stalled", "warning", f"group {name}", "", "") for name in ("ours", "theirs"))
DOWN = cause("broker-down", "warning", "broker 2", "", "")
EVIDENCE = Evidence(SimpleNamespace(topics={"t": None}), [], NOW_MS)._replace(
    has_groups=True, listed_groups=frozenset({"ours", "theirs"}), checked_groups=frozenset({"ours"})
)


def watch(monkeypatch, scope, problems=()):
    """Return a function that plays a round, and the list of the watch's warnings."""
    monkeypatch.setattr(notifier, "gaps_of", lambda _: [])
    warnings = []
    session = SimpleNamespace(cluster=None, front_end=FrontEnd(warn=warnings.append))
    made = notifier.HealthNotifier(session, [SimpleNamespace(open_problems=problems)], 30, scope)

    def play(evidence=EVIDENCE):
        return made._round_of(SimpleNamespace(items=[{"causes": [OURS, THEIRS, DOWN]}], observed=evidence)).causes

    return play, warnings


@pytest.mark.parametrize(
    ("scope", "problems", "causes"),
    [
        (WatchScope(), [], [OURS, THEIRS, DOWN]),
        (WatchScope(groups=["ou*"]), [], [OURS, DOWN]),
        (WatchScope(topics=["t*"]), [], [DOWN]),
        (WatchScope(groups=["ours"]), [Problem(THEIRS, 1)], [OURS, THEIRS, DOWN]),
    ],
)
def test_a_team_hears_of_its_groups_of_the_cluster_and_of_open_problems(monkeypatch, scope, problems, causes):
    play, warnings = watch(monkeypatch, scope, problems)
    assert (play(), warnings) == (causes, [])


def test_a_pattern_without_a_match_warns_once_when_the_names_are_known(monkeypatch):
    play, warnings = watch(monkeypatch, WatchScope(groups=["typo"]))
    play(EVIDENCE._replace(unread={GROUPS: AccessDenied("no")}))
    assert warnings == []
    play()
    play()
    assert len(warnings) == 1


def test_a_regular_expression_stops_only_a_watch_that_has_just_begun(monkeypatch):
    with pytest.raises(UsageError):
        watch(monkeypatch, WatchScope(groups=["^ou.*"]))[0]()
    play, warnings = watch(monkeypatch, WatchScope(groups=["^ou.*"]))
    watch(monkeypatch, WatchScope(groups=["typo"]))[0]()
    play(EVIDENCE._replace(has_groups=False))
    play()
    assert len(warnings) == 1


@pytest.mark.parametrize(
    ("verdict", "is_growing", "expected"),
    [
        ({}, False, True),
        ({}, True, False),
        ({"word": "unsubscribed"}, False, True),
        ({"word": "stalled"}, False, None),
        ({"progress": "waiting"}, False, None),
        ({"progress": "delayed"}, True, True),
        ({"progress": "delayed", "waited_s": 100}, True, False),
        ({"progress": "delayed", "waited_s": 100}, False, True),
    ],
)
def test_a_growing_lag_ends_only_within_a_declared_delay(verdict, is_growing, expected):
    evidence = EVIDENCE._replace(
        backlogs=[backlog_of("ours", verdict)], growing_groups={"ours"} if is_growing else set()
    )
    assert endings.has_recovered(evidence, [], (), Problem(OURS, 1)) is expected


@pytest.mark.parametrize(("is_restored", "lag", "expected"), [(True, 0, {"ours"}), (False, 0, set()), (True, 1, set())])
def test_a_restarted_watch_finds_the_reset_that_removed_a_lag(monkeypatch, is_restored, lag, expected):
    log = GroupLog({("t", 0): [LoggedCommit(2, 9)]}, [MemberChange(1, frozenset())], [])
    monkeypatch.setattr(endings, "recent_logs", lambda _, members, deadline: dict.fromkeys(members, log))
    described = [SimpleNamespace(group=SimpleNamespace(name="ours", members=[]), total=lag)]
    evidence = EVIDENCE._replace(described_groups=described)
    problems = [Problem(OURS, 1, is_restored=is_restored)]
    assert endings.with_earlier_resets(None, evidence, problems, None).reset_groups == expected


def backlog_of(group, *verdicts, age_ms=NOW_MS - 1):
    entry = SimpleNamespace(oldest_ms=NOW_MS - age_ms)
    return SimpleNamespace(group=group, partitions=[(entry, LagVerdict("ok", "")._replace(**one)) for one in verdicts])


@pytest.mark.parametrize(
    ("backlog", "expected"),
    [
        (backlog_of("theirs", {"word": "stalled"}), False),
        (backlog_of("ours", {"word": None}, age_ms=1), False),
        (backlog_of("ours", {"word": None}, age_ms=PATIENCE_S * 1000), None),
        (backlog_of("ours", {"word": None, "progress": "lag-growing"}, age_ms=1), None),
        (backlog_of("ours", {"word": None}, {"word": "stalled"}, age_ms=1), None),
        (backlog_of("ours", {"progress": "delayed"}, {}), True),
        (backlog_of("ours", {"progress": "between-runs"}), False),
    ],
)
def test_a_growing_lag_counts_towards_an_end_only_while_the_group_may_keep_up(backlog, expected):
    evidence = EVIDENCE._replace(backlogs=[backlog], growing_groups={"ours"})
    assert endings.has_recovered(evidence, [], (), Problem(OURS, 1)) is expected


def test_a_problem_ends_with_its_group_and_only_a_lag_waits_for_the_consumer():
    evidence = EVIDENCE._replace(backlogs=[backlog_of("ours", {"word": "stalled"})])
    given_up = cause("group-gave-up", "warning", "group ours", "", "")
    assert endings.has_recovered(evidence, [], {"ours"}, Problem(OURS, 1)) is True
    assert endings.has_recovered(evidence, [], (), Problem(given_up, 1)) is True


@pytest.mark.parametrize(("complete", "topics", "count"), [(True, {}, 1), (False, {"t": None}, 1), (False, {}, 0)])
def test_a_topic_pattern_is_verified_only_if_the_topics_were_read(monkeypatch, complete, topics, count):
    play, warnings = watch(monkeypatch, WatchScope(topics=["typo"]))
    play(EVIDENCE._replace(complete=complete, view=SimpleNamespace(topics=topics)))
    assert len(warnings) == count


@pytest.mark.parametrize(("remind_s", "remind_ms"), [(None, None), (60, 60_000)])
def test_a_url_takes_one_watch_of_each_cluster(monkeypatch, tmp_path, remind_s, remind_ms):
    receiver = SimpleNamespace(fingerprint=str, label="chat", pager=None)
    fix_results(monkeypatch, notifier, receivers_of=[receiver], _folder=tmp_path)
    monkeypatch.setattr(notifier, "_with_explicit_target", lambda session: session)
    monkeypatch.setattr(notifier, "NotificationSender", lambda *given: SimpleNamespace(close=list, remind_ms=given[-1]))

    def start(context, address):
        settings = SimpleNamespace(addresses=[address])
        session = SimpleNamespace(
            context=context, connection_settings=settings, target=None, ask=None, front_end=FrontEnd()
        )
        return notifier.notifying(session, [], [], 30, WatchScope(), remind_s)

    with start("prod", "a") as first, start(None, "a"), start(None, "b"):
        assert [sender.remind_ms for sender in first._senders] == [remind_ms]
        with pytest.raises(OperationFailed), start("prod", "b"):
            pass
