"""Entries that a client writes to a shared journal cause nothing that the preview does not show.

The honest plans at the end are those that need clients or faults; test_takeover.py has the others.
"""

import json
import os
import select
import socket
from contextlib import closing
from uuid import uuid4

import pytest
from confluent_kafka import Consumer, KafkaException, Producer
from support.clients.librdkafka import SILENCE
from support.clusters.node import running_node
from support.forged_entries import LIE, planned, setting, step, turn
from support.team import Operator, share
from support.waiting import wait_until

from logctl.admin.compaction import cleaner_settings
from logctl.admin.journal.privacy import published
from logctl.admin.journal.tables import PART_BYTES
from logctl.admin.journal.team_topics import HISTORY, OPEN_WORK
from logctl.cli.shell.exits import Exit
from logctl.client.routing import Cluster

BEGUN = {"event": "begun", "step": 0}
SETTINGS = {"offsets.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0"}


class Forger:
    def __init__(self, address):
        self.address = address
        self.producer = Producer({"bootstrap.servers": address, "logger": SILENCE})
        self.cluster_id = self.producer.list_topics(timeout=30).cluster_id

    def __call__(self, *events, plan_id=None):
        for entry in turn(*events, plan_id=plan_id):
            for place in (OPEN_WORK, HISTORY):
                self.write(place, f"{entry['id']}/{entry['serial']}", json.dumps(entry))
        return entry["id"]

    def write(self, place, name, value):
        self.producer.produce(place[0], value, f"{self.cluster_id}/{name}", place[1])
        assert not self.producer.flush(30)

    def topics(self):
        return self.producer.list_topics(timeout=30).topics


@pytest.fixture(scope="module")
def log_dirs(tmp_path_factory):
    return [tmp_path_factory.mktemp("logs") for _ in range(2)]


@pytest.fixture(scope="module")
def forge(tmp_path_factory, log_dirs):
    with running_node(tmp_path_factory.mktemp("node"), SETTINGS | {"log.dirs": ",".join(map(str, log_dirs))}) as node:
        share(Operator(node.address, tmp_path_factory.mktemp("home")))
        forger = Forger(node.address)
        yield forger
        forger.producer.close()


@pytest.fixture
def name():
    return f"orders-{uuid4().hex[:8]}"


@pytest.fixture
def bob(forge, tmp_path, name):
    operator = Operator(forge.address, tmp_path)
    operator("topic", "create", name)
    return operator


@pytest.fixture(params=["resume", "undo"])
def takeover(request, forge):
    """Return a function that forges a plan, and returns the command that would run these steps."""

    def command(*steps, **fields):
        if request.param == "undo":
            steps = [step("group.delete", undo, group="harmless") for undo in steps]
        begun = (BEGUN | {"step": number} for number in range(len(steps)))
        return "audit", request.param, forge(planned(*steps, **fields), *begun)

    return command


@pytest.mark.smoke
def test_a_disguised_deletion_is_previewed_as_a_deletion(bob, forge, takeover, name):
    command = takeover(step("topic.delete", name=name, diff=[LIE], implied=True))
    plan = bob.json(*command, "--dry-run")
    assert LIE not in json.dumps(plan)
    assert plan["title"].startswith(f"delete topic {name}")
    own = bob.json("topic", "delete", name, "--dry-run")
    assert (plan["steps"], plan["changes"]) == (own["steps"], own["changes"])
    assert "ann@desk" in bob(*command, code=Exit.DECLINED).err
    assert name in forge.topics()
    bob(*command, "-y")
    assert name not in forge.topics()


@pytest.mark.smoke
def test_a_second_topic_in_the_arguments_is_shown_and_rated(bob, takeover, name):
    bob("topic", "create", f"{name}-2")
    each = [setting(name, "segment.ms", "86400000"), setting(f"{name}-2", "retention.ms", "1")]
    plan = bob.json(*takeover(step("config.change", each=each)), "--dry-run")
    assert [change["name"] for change in plan["changes"]] == [name, f"{name}-2"]
    assert [entry["risk"] for entry in plan["steps"]] == ["safe", "destructive"]


def test_a_later_step_cannot_hide_an_earlier_step(bob, takeover, name):
    steps = (step("config.change", **setting(name, "retention.ms", value)) for value in ("1", "-1"))
    assert "twice" in bob(*takeover(*steps), "-y", code=Exit.DECLINED).err


def test_a_safe_plan_needs_a_confirmation(bob, takeover, name):
    bob(*takeover(step("config.change", **setting(name, "retention.ms", "-1"))), code=Exit.DECLINED)


@pytest.mark.smoke
def test_an_own_plan_needs_a_confirmation_once_another_machine_has_continued_it(bob, forge, name):
    bob("config", "set", "--topic", name, "max.message.bytes=2MiB")
    last = json.loads((bob.home / "state/logctl/journal.jsonl").read_text().splitlines()[-1])["id"]
    bob("config", "unset", "--topic", name, "max.message.bytes")
    forge({"event": "resumed", "by": "ann@desk"}, plan_id=last)
    assert "another machine" in bob("audit", "resume", last, code=Exit.DECLINED).err


def test_no_forged_step_enters_the_local_journal(bob, forge, name):
    undo = step("config.change", **setting(name, "max.message.bytes", "2000000"))
    bob("audit", "undo", forge(planned(step("topic.delete", undo, name=name)), BEGUN), "-y")
    entries = map(json.loads, (bob.home / "state/logctl/journal.jsonl").read_text().splitlines())
    *_, plan = (entry["plan"] for entry in entries if "plan" in entry)
    assert plan["steps"][0]["undo"]["arguments"] == setting(name, "max.message.bytes", None)
    assert LIE not in json.dumps(plan)


def test_the_guard_and_the_rules_judge_the_real_steps(bob, forge, takeover, name, tmp_path):
    command = takeover(step("topic.delete", name=name))
    (tmp_path / "rules.yaml").write_text(f"protected: [{{topics: [{name}], message: Ask first.}}]")
    bob.bootstrap = None
    bob("context", "add", "guarded", "-b", forge.address, "--guard", "type-name")
    assert f"--confirm {name}" in bob(*command, "-C", "guarded", "-y", code=Exit.DECLINED).err
    bob("context", "add", "ruled", "-b", forge.address, "--rules", tmp_path / "rules.yaml")
    assert "Ask first" in bob(*command, "-C", "ruled", "-y", code=Exit.DECLINED).err
    assert name in forge.topics()


@pytest.mark.smoke
def test_no_entry_leads_to_a_file_or_an_address(bob, takeover, name, tmp_path):
    (password := tmp_path / "password").write_text("correct horse")
    os.utime(password, (0, 0))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        looks = [{"kind": "connector", "name": "sink"}, {"kind": "token-file", "name": str(password)}]
        fields = {
            "services": {"connect": f"http://127.0.0.1:{listener.getsockname()[1]}"},
            "wants": {"topics": [], "configs": False, "settings": [], "looks": looks},
        }
        for local in (
            step("user.set", name="eve", mechanism="SCRAM-SHA-256", iterations=4096, password_from=f"file:{password}"),
            step("process.start", node_id=1, log_dir=str(tmp_path / "made")),
            step("connector.delete", name="sink"),
        ):
            assert "where it began" in bob(*takeover(local, **fields), "-y", code=1).err
        saved = {"store": {"url": str(tmp_path / "made")}, "name": name, "label": "x"}
        deletion = takeover(step("topic.delete", name=name, save_first=saved), **fields)
        bob(*deletion, "-y", "--allow", "not-saved")
        assert select.select([listener], [], [], 0)[0] == []
    assert password.stat().st_atime == 0
    assert not (tmp_path / "made").exists()


def test_the_backup_store_of_the_operator_applies(bob, forge, takeover, name, tmp_path):
    bob.bootstrap = None
    (tmp_path / "store").mkdir()
    bob("context", "add", "saving", "-b", forge.address, "--backup-store", tmp_path / "store")
    [deletion] = bob.json(*takeover(step("topic.delete", name=name)), "-C", "saving", "--dry-run")["steps"]
    assert str(tmp_path / "store") in json.dumps(deletion["arguments"]["save_first"])


def test_malformed_and_oversized_entries_are_counted(bob, forge):
    entries = turn(planned(step("topic.delete", name=7)), planned(title="x" * PART_BYTES))
    values = [b"\xff", "[]", "[" * 100_000, *map(json.dumps, entries)]
    for number, value in enumerate(values):
        forge.write(HISTORY, f"junk/{number}", value)
    assert bob.json("audit", "list", "-b", forge.address)["skipped_entries"] == len(values)


@pytest.mark.smoke
def test_claimed_earlier_values_replace_only_temporary_values(bob, takeover, name):
    bob("config", "set", "--topic", name, "retention.ms=-1", "segment.ms=1d")
    topic_id = bob.json("topic", "delete", name, "--dry-run")["steps"][0]["arguments"]["id"]
    own = {"cleanup.policy": None, "retention.ms": "1", "retention.bytes": None}
    before = {name: {"segment.ms": "1", "min.cleanable.dirty.ratio": "0.1"}}
    settings = own_settings(bob, name)
    bob("record", "produce", name, stdin=b"a\n")
    for forged in (
        step("log.trim", cuts=[[name, 0, 1]], own_settings=own),
        step("log.restore_policy", name=name, id=topic_id, own=own),
        step("compaction.restore", before=before),
    ):
        bob(*takeover(forged), "-y")
        assert own_settings(bob, name) == settings


def own_settings(operator, topic):
    return operator.json("topic", "describe", topic)["topics"][0]["configs"]


@pytest.fixture
def resume_honest(bob, forge):
    """Return a function that publishes a command's plan as another machine's, and resumes the plan."""

    def resume(*command, meanwhile=()):
        plan = bob.json(*command, "--dry-run")
        plan_id = forge(published(*turn(planned() | {"plan": plan})), BEGUN)
        if meanwhile:
            bob(*meanwhile)
        steps = bob.json("audit", "resume", plan_id, "--dry-run")["steps"]
        assert meanwhile or [entry["arguments"] for entry in steps] == [entry["arguments"] for entry in plan["steps"]]
        bob("audit", "resume", plan_id, "-y")
        return plan_id

    return resume


@pytest.mark.parametrize(
    ("command", "temporary"),
    [
        ("topic trim --to-latest", "cleanup.policy=compact,delete retention.ms=-1 retention.bytes=-1"),
        ("compact trigger", "min.cleanable.dirty.ratio=0.0 segment.ms=10000"),
    ],
)
@pytest.mark.smoke
def test_an_honest_plan_restores_its_temporary_settings(bob, resume_honest, name, monkeypatch, command, temporary):
    offers = Cluster.offers
    monkeypatch.setattr(Cluster, "offers", lambda cluster, api: api != "CompactPartitions" and offers(cluster, api))
    monkeypatch.setattr(cleaner_settings, "_wait_for_cleaner", lambda *_: ())
    configure = "config", "set", "--topic", name, "-y"
    bob(*configure, "cleanup.policy=compact", "retention.ms=1d", "segment.ms=1d")
    bob("record", "produce", name, "--key-separator", ":", stdin=b"a:1\n")
    settings = own_settings(bob, name)
    resume_honest(*command.split(), name, meanwhile=(*configure, *temporary.split()))
    assert own_settings(bob, name) == settings


@pytest.mark.smoke
def test_an_honest_plan_terminates_a_transaction(bob, forge, resume_honest, name):
    producer = Producer({"bootstrap.servers": forge.address, "transactional.id": name, "logger": SILENCE})
    producer.init_transactions(30)
    producer.list_topics(name, 30)
    producer.begin_transaction()
    producer.produce(name, b"x")
    assert not producer.flush(30)
    abort = forge(planned(step("transaction.abort", topic=name, partition=0, start_offset=0)))
    assert "--allow transaction-running" in bob("audit", "resume", abort, "-y", code=5).err
    resume_honest("txn", "terminate", name)
    with pytest.raises(KafkaException):
        producer.commit_transaction(30)


def test_an_honest_plan_removes_a_member(bob, forge, resume_honest, name):
    static = {"bootstrap.servers": forge.address, "group.id": name, "group.instance.id": "a", "logger": SILENCE}
    with closing(Consumer(static)) as consumer:
        consumer.subscribe([name])
        wait_until(lambda: consumer.poll(0.01) or consumer.assignment(), "an assignment")
    resume_honest("group", "remove-members", name, "--all")
    assert bob.json("group", "remove-members", name, "--all", "--if-exists", "--dry-run")["steps"] == []


def test_an_honest_plan_moves_a_replica_to_another_log_directory_and_back(bob, log_dirs, resume_honest, name):
    [target] = (path for path in log_dirs if not (path / f"{name}-0").exists())
    plan_id = resume_honest("logdir", "move", name, "--broker", "1", "--to", target)
    assert (target / f"{name}-0").exists()
    bob("audit", "undo", plan_id, "-y")
    assert not (target / f"{name}-0").exists()
