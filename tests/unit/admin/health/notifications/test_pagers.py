"""The alerts of each pager, reminders and the scope of a watch. Each step starts a new sender, like a restart."""

from __future__ import annotations

import json
from contextlib import closing
from functools import partial
from types import SimpleNamespace

import pytest
from support.fakes.pagers import PAGERS, pager_service
from support.fakes.receivers import webhook
from support.waiting import wait_until

from logctl.admin.contexts.session import FrontEnd
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.health.causes.evidence import Evidence
from logctl.admin.health.causes.listing import HEALTH
from logctl.admin.health.causes.model import cause, read_remedy
from logctl.admin.health.notifications.delivery import NotificationSender
from logctl.admin.health.notifications.messages import notification_of
from logctl.admin.health.notifications.notifier import HealthNotifier
from logctl.admin.health.notifications.problems import WatchRound
from logctl.admin.health.notifications.receivers import receivers_of
from logctl.admin.health.notifications.scope import WatchScope
from logctl.admin.health.notifications.state_file import WatchStateFile
from logctl.admin.nodes.cluster_view import ClusterView

HOUR_MS = 3_600_000
compose = partial(notification_of, cluster="prod", target=ClusterTarget(context="prod"))


def fault(name, severity="warning", **more):
    remedies = [read_remedy("show", ["topic", "describe", name])]
    return cause("other", severity, f"topic {name}", f"Topic {name} fails", "detail", remedies=remedies, **more)


@pytest.fixture
def watch(tmp_path):
    """`watch(url, hour, *causes)` runs a sender for two rounds, with a reminder every four hours."""

    def run(url, hour, *causes, recovery=True):
        lines = []
        [receiver], file = receivers_of([url], None), WatchStateFile(tmp_path / "state.json", lines.append)
        front_end = FrontEnd(warn=lines.append, note=lines.append)
        with closing(NotificationSender(receiver, file, compose, front_end, 4 * HOUR_MS)) as sender:
            for at_ms in (hour * HOUR_MS, hour * HOUR_MS + HOUR_MS // 2):
                sender.add(WatchRound(at_ms, 30_000, causes, lambda _: recovery))
                wait_until(lambda: not sender._pending(), lambda: str(lines))
        assert all(line.startswith("notified") for line in lines)

    return run


def limits(url):
    return " ".join(receivers_of([url], None)[0].pager.limits(reminds=True))


@pytest.mark.parametrize("name", PAGERS)
def test_an_alert_is_ranked_repeated_and_closed_with_its_last_problem(name, watch, monkeypatch):
    model, a, b, c = PAGERS[name], fault("a"), fault("b"), fault("c", "critical")
    with pager_service(model, monkeypatch) as service:
        watch(model.url, 0, a, b)
        watch(model.url, 1, a, b, c)
        assert [alert["rank"] for alert in service.alerts] == list(model.ranks or (None, None))
        watch(model.url, 2, b, c)
        assert len(service.requests) == 2
        watch(model.url, 6, b, c)
        assert (len(service.requests) > 2) == model.merges
        assert [alert["is_open"] for alert in service.alerts] == [True, True]
        watch(model.url, 7, c)
        assert [alert["is_open"] for alert in service.alerts] == [not model.key, True]
        watch(model.url, 8)
        assert [alert["is_open"] for alert in service.alerts] == [not model.key] * 2
    said = [words in limits(model.url) for words in ("cannot close", "no higher", "--remind")]
    assert said == [not model.key, not model.ranks, not model.merges]


@pytest.mark.parametrize("name", ["opsgenie", "jira", "pagerduty"])
def test_an_alert_has_the_rank_of_its_worst_problem(name, watch, monkeypatch):
    model = PAGERS[name]
    with pager_service(model, monkeypatch) as service:
        watch(model.url, 0, fault("a"), fault("b"))
        watch(model.url, 1, fault("a", "critical"), fault("b"))
        watch(model.url, 2, fault("a", "critical"), fault("b", extent=2))
    assert [alert["rank"] for alert in service.alerts] == [model.ranks[1]]


def test_a_priority_in_the_url_is_kept_and_all_responders_share_a_request(watch, monkeypatch):
    url = "opsgenie://api/@ann/@bob?priority=2"
    with pager_service(PAGERS["opsgenie"], monkeypatch) as service:
        watch(url, 0, fault("a", "critical"))
    [request] = service.requests
    assert (request["priority"], len(request["responders"])) == ("P2", 2)
    assert "the URL sets 'priority'" in limits(url)


def test_pagerduty_gets_the_cluster_as_the_source_and_the_heading_once(watch, monkeypatch):
    with pager_service(PAGERS["pagerduty"], monkeypatch) as service:
        watch(PAGERS["pagerduty"].url, 0, fault("a"))
    [request] = service.requests
    assert (request["source"], request["summary"].count("Topic a fails")) == ("prod", 1)


def test_reminders_keep_their_interval_across_restarts_and_skip_muted_problems(watch):
    muted = fault("b") | {"muted_until_ms": 99 * HOUR_MS}
    with webhook() as hook:
        watch(hook.url, 0, fault("a"), fault("b"))
        counts = []
        for hour in (3, 4, 5, 7, 8):
            watch(hook.url, hour, fault("a"), muted)
            counts.append(len(hook.messages))
        watch(hook.url, 13, muted, recovery=None)
    assert counts == [1, 2, 2, 2, 3]
    assert {message["title"] for message in hook.messages[1:]} == {"prod: warning, still open: Topic a fails"}
    assert ["topic describe" in message["message"] for message in hook.messages[1:]] == [True, True, False]


def test_a_state_without_the_times_of_messages_still_closes_its_alert(watch, monkeypatch, tmp_path):
    with pager_service(PAGERS["opsgenie"], monkeypatch) as service:
        watch("opsgenie://api", 0, fault("a"))
        stored = json.loads((path := tmp_path / "state.json").read_text())
        del stored["told_ms"]
        path.write_text(json.dumps(stored))
        watch("opsgenie://api", 9)
    assert service.alerts == [{"key": "logctl-state-1800000", "rank": "P3", "is_open": False}]


def test_a_scope_has_its_own_groups_topics_and_state_and_the_whole_cluster():
    subjects = ["group pay-1", "group ads", "topic pay-1", "topic orders", "broker 1", "cluster"]
    causes = [cause("other", "warning", subject, "", "") for subject in subjects]
    assert [WatchScope(["pay-*"], ["orders"]).includes(one) for one in causes] == [True, False, False, True, True, True]
    assert all(map(WatchScope().includes, causes))
    assert WatchScope().state_words == []
    assert (
        WatchScope(["a", "b"]).state_words == WatchScope(["b", "a"]).state_words != WatchScope(["a"], ["b"]).state_words
    )


def test_a_limited_watch_drops_other_problems_and_warns_once_of_an_unmatched_pattern():
    rounds, warnings = [], []
    session = SimpleNamespace(cluster=None, front_end=FrontEnd(warn=warnings.append, note=warnings.append))
    session.renewed = session.close_services = lambda: None
    sender = SimpleNamespace(open_problems=[], add=rounds.append, failure=None)
    evidence = Evidence(ClusterView("id", 1, {}), [], 0, listed_groups=frozenset({"pay-1", "ads"}))
    own, other = (cause("group-stalled", "warning", f"group {name}", "", "") for name in ("pay-1", "ads"))
    view = HEALTH.view([{"causes": [own, other]}], {})._replace(observed=evidence)
    notifier = HealthNotifier(session, [sender], 30, WatchScope(["pay-*", "typo*"]))
    for _ in range(2):
        notifier.look(lambda _: view)
    assert [health.causes for health in rounds] == [[own], [own]]
    assert warnings == [
        "no group matches --notify-group typo*",
        "to hear of a stopped producer, add --max-silence TOPIC=DURATION",
    ]


def test_a_watch_says_where_a_warning_may_not_ring():
    assert "may not ring" in limits("ilert://il1api0123456789abcdef")
    assert "may not ring" not in limits("ilert://il1api0123456789abcdef?priority=high")
