"""The Python API and the shell's JSON failures, on a real node."""

import json
import os
from concurrent.futures import ThreadPoolExecutor
from threading import Event

import pytest
from support.clusters.scram_node import scram_node
from support.command_runner import run_command
from support.own_output import own_output

from logctl import api

pytestmark = pytest.mark.xdist_group("api")

PLAYBOOK = """
name: two-steps
description: Create a topic, and ask.
parameters:
  topic: {type: topic, description: The topic.}
steps:
  - change: topic create
    with: {topic: "${topic}"}
  - approve: Go on?
"""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with scram_node(tmp_path_factory.mktemp("api"), {}) as running:
        yield running


@pytest.fixture
def kafka(node, capfd):
    with api.connect(node.address) as connection:
        yield connection
    assert own_output(capfd) == ("", "")


@pytest.fixture
def shell(node):
    return lambda *words: run_command(*words, "-b", node.address)


def exists(kafka, topic):
    return topic in [row["name"] for row in kafka.topic.list()]


def test_previews_rows_and_the_journal_are_those_of_the_shell(kafka, shell):
    plan, words = kafka.topic.create("same", partitions=2), ("topic", "create", "same", "--partitions=2", "--dry-run")
    assert plan.preview() == shell(*words).out.rstrip()
    assert plan.document() == shell(*words, "-o", "json").json
    assert not exists(kafka, "same")
    result = plan.apply()
    assert kafka.topic.list("same").document == shell("topic", "list", "same", "-o", "json").json
    assert kafka.audit.list() == shell("audit", "list", "-o", "json").json["plans"]
    assert kafka.audit.show("last")["name"] == result.id
    assert not kafka.topic.create("same", if_not_exists=True).apply().changed
    kafka.undo(result.id).apply(yes=True)
    assert not exists(kafka, "same")


def test_a_plan_runs_once_and_not_when_stale_or_cancelled(kafka):
    first, stale, cancelled = (kafka.topic.create("once") for _ in range(3))
    cancelled.cancel()
    with pytest.raises(api.Cancelled):
        cancelled.apply()
    first.apply()
    with pytest.raises(api.UsageError, match="already called"):
        first.apply()
    with pytest.raises(api.StalePlan):
        stale.apply()
    with pytest.warns(api.UnusedPlanWarning, match="delete topic once"):
        kafka.topic.delete("once")


def test_the_guard_of_the_context_in_the_environment_applies(shell, monkeypatch):
    assert shell("context", "add", "prod", "--guard", "type-name").code == 0
    monkeypatch.setenv("LOGCTL_CONTEXT", "prod")
    with api.connect() as kafka:
        plan = kafka.topic.create("guarded")
        with pytest.raises(api.Declined, match="yes=True"):
            plan.apply()
        plan.apply(yes=True)
        plan = kafka.topic.delete("guarded")
        with pytest.raises(api.Declined, match="confirm='guarded'"):
            plan.apply(yes=True)
        with pytest.raises(api.Declined, match="does not match"):
            plan.apply(confirm="other")
        monkeypatch.setenv("LOGCTL_READ_ONLY", "1")
        with pytest.raises(api.Declined, match="LOGCTL_READ_ONLY"):
            plan.apply(confirm="guarded")
        monkeypatch.delenv("LOGCTL_READ_ONLY")
        assert plan.apply(confirm="guarded").changed


def test_an_interrupted_change_is_resumed(kafka):
    def interrupt(line):
        raise KeyboardInterrupt

    plan = kafka.topic.create("resumed")
    with pytest.raises(KeyboardInterrupt):
        plan.apply(on_progress=interrupt)
    assert [change["name"] for change in kafka.audit.list(state="interrupted")] == [plan.id]
    assert kafka.resume(plan.id).apply().id == plan.id
    assert exists(kafka, "resumed")


def test_threads_work_while_an_apply_waits_and_close_cancels_it(kafka):
    started, released = Event(), Event()

    def hold(line):
        started.set()
        released.wait(120)

    def create(name):
        return kafka.topic.create(name).apply().changed and exists(kafka, name)

    with ThreadPoolExecutor(5) as pool:
        held = pool.submit(kafka.topic.create("held").apply, on_progress=hold)
        assert started.wait(120)
        assert all(pool.map(create, [f"thread-{number}" for number in range(8)]))
        kafka.close()
        released.set()
        assert isinstance(held.exception(), api.Cancelled)
    with pytest.raises(api.UsageError, match="closed"):
        kafka.topic.list()


def test_a_password_is_given_as_a_value_and_is_never_shown(kafka, node):
    plan = kafka.user.create("ann", password=api.Secret("canary"))
    shown = [plan.preview(verbose=True), plan.document(), plan.apply().document, kafka.audit.show("last")]
    assert "canary" not in json.dumps(shown)
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": "ann"}
    with api.connect(node.login_address, properties=login | {"sasl.password": "canary"}) as ann:
        with pytest.raises(api.IncompleteRead) as incomplete:
            ann.user.list(["ann", "nobody"])
        assert [user["name"] for user in incomplete.value.rows] == ["ann"]
        assert isinstance(incomplete.value.errors["nobody"], api.NotFound)


def test_a_playbook_is_run_resumed_and_rolled_back(kafka, tmp_path):
    (tmp_path / "book.yaml").write_text(PLAYBOOK)
    plan = kafka.playbook.run(tmp_path / "book.yaml", {"topic": "played"})
    assert "create topic played" in plan.preview()
    with pytest.raises(api.Declined, match="approve=True"):
        plan.apply()
    outdated = kafka.playbook.resume(plan.id)
    assert kafka.playbook.resume("last").apply(approve=lambda question: question == "Go on?").id == plan.id
    with pytest.raises(api.StalePlan):
        outdated.apply(approve=True)
    assert kafka.playbook.resume(plan.id).apply().document["state"] == "done"
    kafka.playbook.rollback(plan.id).apply(yes=True)
    assert [run["state"] for run in kafka.playbook.history()] == ["undone"]
    assert not exists(kafka, "played")


def test_exports_are_those_of_the_shell(kafka, shell):
    kafka.quota.set({"producer_byte_rate": 1 << 20}, client="exported").apply(yes=True)
    assert kafka.quota.export() == shell("quota", "export", "-o", "json").json
    assert kafka.state.export() == shell("state", "export", "-o", "json").json


def test_a_wait_returns_the_value_or_times_out(kafka):
    assert kafka.wait_until([7, None].pop, timeout="1m", interval="1ms") == 7
    with pytest.raises(api.DeadlineExceeded):
        kafka.wait_until(lambda: False, timeout="1ms")


def test_the_fixture_ignores_the_users_context_and_journal(request, kafka_topic, monkeypatch):
    monkeypatch.setenv("LOGCTL_CONTEXT", "prod")
    state_home = os.environ["XDG_STATE_HOME"]
    kafka = request.getfixturevalue("kafka_admin")
    assert kafka.topic.alter(kafka_topic, partitions=2).apply(yes=True).id
    assert not os.path.exists(f"{state_home}/logctl/journal.jsonl")


@pytest.mark.parametrize(
    ("line", "code", "kind"),
    [
        ("topic create there", 1, "already-exists"),
        ("topic describe absent", 1, "not-found"),
        ("topic delete absent -y", 1, "not-found"),
        ("config set --topic absent flush.ms=1", 1, "not-found"),
        ("group lag absent", 1, "not-found"),
        ("group delete absent -y", 1, "not-found"),
        ("user delete absent -y", 1, "not-found"),
        ("topic create wrong --config cleanup.policy=never", 1, "failed"),
        ("topic list --no-such-flag", 2, "usage"),
        ("topic delete there", 5, "declined"),
    ],
)
def test_a_failure_in_json_has_its_kind(kafka, shell, monkeypatch, line, code, kind):
    kafka.topic.create("there", if_not_exists=True).apply()
    assert not shell(*line.split(), "-o", "json").out.startswith('{"failure"')
    monkeypatch.setenv("LOGCTL_JSON_FAILURES", "1")
    done = shell(*line.split(), "-o", "json")
    assert (done.code, done.json["failure"]["kind"]) == (code, kind)
    assert f"error: {done.json['failure']['message']}" in done.err


def test_no_failure_document_follows_a_listing_or_joins_records(kafka, shell):
    kafka.topic.create("there", if_not_exists=True).apply()
    assert shell("topic", "describe", "there", "absent", "-o", "json").json["complete"] is False
    assert shell("record", "consume", "absent", "-o", "json").out == ""
