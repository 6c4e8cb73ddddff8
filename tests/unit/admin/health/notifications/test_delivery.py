"""Delivery through Apprise: retries, restarts, secrets, markup and length limits."""

from __future__ import annotations

import json
import sys
from contextlib import ExitStack, closing
from functools import partial
from types import SimpleNamespace

import pytest
from support.fakes.receivers import TOKEN, mail_server, webhook
from support.fixtures.cli import run_in_process
from support.waiting import wait_until

from logctl.admin.contexts.session import FrontEnd
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.health.causes.model import cause, read_remedy
from logctl.admin.health.notifications.delivery import NotificationSender
from logctl.admin.health.notifications.messages import notification_of
from logctl.admin.health.notifications.problems import ProblemEvent, WatchRound, WatchState
from logctl.admin.health.notifications.receivers import receivers_of
from logctl.admin.health.notifications.state_file import WatchStateFile
from logctl.common.errors import OperationFailed

pytestmark = pytest.mark.slow
compose = partial(notification_of, cluster="prod", target=ClusterTarget(context="prod"))
MARKUP = "<b>x</b> <!channel> @everyone [a](b) ``` *y*\nforged"
CHATS = {
    "slack": "slack://T1JJ3T3L2/A1BRTD4JD/TIiajkdnlazkcOXrIdevi7FQ",
    "discord": f"discord://{'1' * 24}/{'t' * 64}",
    "mattermost": "mmost://127.0.0.1/token",
    "telegram": "tgram://123456789:abcdefg_hijklmnop/100",
    "google": "gchat://space/key/token",
    "teams": "workflow://127.0.0.1/workflow/signature",
}


def stalled(name):
    remedy = read_remedy("show", ["group", "members", name, "-C", "prod"])
    return cause("group-stalled", "warning", f"group {name}", f"Group {name} is stalled", "at 0", remedies=[remedy])


def message(*names):
    return compose([ProblemEvent("began", stalled(name), 1, 1) for name in names], len(names))


def play(sender, hour, *names):
    """Give the sender two rounds, which begin these problems and end all others."""
    for minute in (0, 30):
        sender.add(WatchRound((60 * hour + minute) * 60_000, 30_000, [*map(stalled, names)], lambda _: True))


@pytest.fixture
def receiver(monkeypatch):
    monkeypatch.setattr("apprise.URLBase.throttle", lambda *_, **__: None)
    return lambda url: receivers_of([url], None)[0]


@pytest.fixture
def start(tmp_path, receiver, monkeypatch):
    """`start(url)` returns a sender, with its printed `lines` and `drain()`."""
    monkeypatch.setattr("logctl.admin.health.notifications.delivery.FIRST_RETRY_S", 0.01)
    monkeypatch.setattr("logctl.admin.health.notifications.delivery._LAST_RETRY_S", 0.05)
    monkeypatch.setattr("logctl.admin.health.notifications.delivery._CLOSE_S", 170)

    def started(url, name="state"):
        lines = []
        file, front_end = WatchStateFile(tmp_path / name, lines.append), FrontEnd(warn=lines.append, note=lines.append)
        sender = stack.enter_context(closing(NotificationSender(receiver(url), file, compose, front_end)))
        sender.lines, sender.drain = lines, lambda: wait_until(lambda: not file.load().outbox, lambda: str(lines))
        return sender

    with ExitStack() as stack:
        yield started


@pytest.fixture
def posted(monkeypatch):
    """The requests for services with a fixed address, as (URL, body). Nothing is sent."""
    requests = []

    def request(session, method, url, data=None, **more):
        requests.append((url, json.loads(data)))
        answer = "ok" if "slack" in url else json.dumps({"ok": True, "requestId": f"id{len(requests)}"})
        return SimpleNamespace(status_code=200, content=answer.encode(), text=answer, headers={})

    monkeypatch.setattr("requests.Session.request", request)
    return requests


def test_each_url_is_retried_on_its_own_and_across_a_restart(start, tmp_path, caplog):
    caplog.set_level("DEBUG", "apprise")
    with webhook() as hanging, webhook() as refusing, webhook() as sound:
        hanging.may_answer.clear()
        refusing.status = 503
        slow, failing, quick = senders = start(hanging.url, "a"), start(refusing.url, "b"), start(sound.url, "c")
        for hour, names in enumerate((["fraud"], [])):
            for sender in senders:
                play(sender, hour, *names)
            quick.drain()
            wait_until(lambda: hanging.attempts and len(failing.lines) > 1, "a hanging attempt and a retry")
        assert [entry["type"] for entry in sound.messages] == ["warning", "success"]
        assert "HTTP status 503" in failing.lines[0]
        failing.close()
        assert TOKEN not in f"{failing.lines} {quick.lines} {caplog.text} {(tmp_path / 'b').read_text()}"
        refusing.status = 200
        start(refusing.url, "b").drain()
        hanging.may_answer.set()
        slow.drain()
        assert (hanging.messages, refusing.messages) == (sound.messages, sound.messages[1:])


def test_a_refused_recipient_does_not_repeat_the_mail_to_the_others(receiver):
    with mail_server() as mailbox:
        mail = receiver(mailbox.url + ",nobody@example.com")
        for _ in range(3):
            with pytest.raises(OperationFailed):
                mail.send(message("fraud"))
        assert len(mailbox.messages) == 1


def test_an_open_problem_of_0_8_0_stays_open(tmp_path):
    stored = {"cause": {"name": "group-stalled group a"}, "seen_ms": 1, "announced_ms": 2, "usual_s": 30.0}
    (tmp_path / "state").write_text(json.dumps({"version": 1, "problems": [stored], "outbox": []}))
    [problem] = WatchStateFile(tmp_path / "state", pytest.fail).load().problems
    assert (problem.is_open, problem.cause) == (True, stored["cause"])


def test_a_damaged_or_unwritable_state_gives_one_warning(tmp_path):
    lines = []
    (tmp_path / "state").write_text("{")
    assert WatchStateFile(tmp_path / "state", lines.append).load() == WatchState()
    unwritable = WatchStateFile(tmp_path / "state" / "below", lines.append)
    assert unwritable.claim()
    unwritable.save(unwritable.load())
    assert len(lines) == 2


@pytest.mark.parametrize("chat", CHATS)
def test_names_stay_text_in_chats(receiver, posted, chat):
    receiver(CHATS[chat]).send(message(MARKUP))
    [(_, body)] = posted
    text = json.dumps(body)
    assert "everyone" in text
    assert [part for part in ("<b>x", "<!channel", "@everyone", "](b", " ``` ") if part in text] == []
    assert chat == "telegram" or text.count("```") == 2 or " *y*" not in text


def test_names_stay_text_in_mail(receiver):
    with mail_server() as mailbox:
        for option in ("", "&format=html"):
            receiver(mailbox.url + option).send(message(MARKUP))
        plain, markup = (mail["message"] for mail in mailbox.messages)
    assert MARKUP.splitlines()[0] in plain
    assert "\nforged" not in plain
    assert "&lt;b&gt;x" in markup


def test_a_long_message_loses_only_whole_lines(receiver, posted):
    long = message(*(f"{'é' * 60}{n}" for n in range(300)))
    receiver(CHATS["discord"]).send(long)
    [(_, body)] = posted
    title, _, *lines, mark, _ = body["content"].splitlines()
    assert len(body["content"]) <= 2000
    assert title.startswith("prod (300 updates): ")
    assert (lines, mark) == (long.lines[: len(lines)], "(shortened)")
    assert lines[2].endswith("-C prod")


@pytest.fixture
def health(tmp_path):
    with webhook() as unused:  # no test here connects to the cluster
        address = f"127.0.0.1:{unused.server_port}"
        yield partial(run_in_process, "cluster", "health", bootstrap=address, env={"XDG_STATE_HOME": str(tmp_path)})


def test_a_test_message_needs_a_url(health):
    assert "--notify-test needs --notify" in health("--notify-test").err


def test_a_test_message_reaches_each_url_of_a_file(health, tmp_path):
    with webhook() as refusing, mail_server() as mailbox:
        refusing.status = 404
        (urls := tmp_path / "urls").touch(0o600)
        urls.write_text(f"# chat\n{refusing.url}\n\n{mailbox.url}\n")
        done = health("--notify", f"file:{urls}", "--notify-test", "--trace")
    assert (done.code, len(mailbox.messages)) == (1, 1)
    assert "URL 1 (JSON): HTTP status 404" in done.err
    assert TOKEN not in done.out + done.err


@pytest.mark.parametrize(
    "words",
    [
        "URL",
        "URL --watch 1s --wait",
        "URL --watch 30s --remind 4",
        "URL --watch 30s --remind soon",
        "URL --notify-test --remind 4h",
        "URL --watch 30s --notify-group a offline-partitions",
        "URL --watch 1s --fail-on warning",
        "noURL --notify-test",
        "env:URL --notify-test",
        "URL URL --notify-test",
        "URL,URL --notify-test",
    ],
)
def test_a_usage_error_quotes_no_url(health, words):
    with webhook() as hook:
        done = health("--notify", *words.replace("URL", hook.url).split())
    assert (done.code, hook.attempts) == (2, [])
    assert TOKEN not in done.out + done.err


def test_without_apprise_the_error_has_the_command_that_installs_it(health, monkeypatch):
    monkeypatch.setitem(sys.modules, "apprise", None)
    done = health("--notify", "env:UNSET", "--notify-test")
    assert done.code == 2
    assert "apprise" in done.err.partition("hint: run: ")[2]
