"""A CI job applies a state file, while an operator changes the same cluster directly."""

from __future__ import annotations

import json
import os
import re
import shlex

import pytest
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from support.allowances import NO_LOGINS
from support.clusters.local_cluster import several_up
from support.drift_story import DriftStory
from support.killed_commands import KillableCommands
from support.team import Operator, share

from logctl import api

SETTINGS = {
    "offsets.topic.num.partitions": "1",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "log.initial.task.delay.ms": "86400000",
    "log.retention.check.interval.ms": "86400000",
    "super.users": "User:ANONYMOUS",
}


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with several_up(tmp_path_factory.mktemp("node"), SETTINGS, 1) as bootstrap:
        share(Operator(bootstrap, tmp_path_factory.mktemp("home")))
        yield bootstrap


@pytest.fixture
def bob(address, tmp_path):
    return Operator(address, tmp_path / "bob")


@pytest.fixture
def job(address, tmp_path):
    return Operator(address, tmp_path / "job")


def state(job, topic, retention, *words, code=0, partitions=1, **sections):
    """Run a command on a file of the test's own owner."""
    topics = [{"name": topic, "partitions": partitions, "configs": {"retention.ms": retention}}]
    text = json.dumps({"owner": job.home.parent.name, "topics": topics, **sections})
    return job("state", *(words or ("apply", "-y")), "-", stdin=text.encode(), code=code)


def newest(operator):
    return max(operator.json("audit", "list")["plans"], key=lambda plan: plan["at"])


def hotfix(bob, topic, retention):
    bob("config", "set", "--topic", topic, f"retention.ms={retention}", "-y")
    return newest(bob)["name"]


def test_a_revert_that_deletes_records_is_refused_until_the_hotfixes_are_undone(bob, job):
    state(job, "hot", "3d")
    first, second = hotfix(bob, "hot", "20d"), hotfix(bob, "hot", "30d")
    plan = state(job, "hot", "3d", "plan", "-o", "json", code=5).out
    assert [change["id"] for change in json.loads(plan)["consequences"][0]["fields"]["changes"]] == [second]
    job("state", "apply", "--plan", "-", "-y", stdin=plan.encode(), code=5)
    state(job, "hot", "3d", "apply", "--confirm", "hot", code=5)
    for name in (second, first):
        assert name in state(job, "hot", "3d", code=5).err
        job("audit", "undo", name, "-y")
    assert "already matches" in state(job, "hot", "3d").err
    assert "reverts" not in state(job, "hot", "20d").err


def test_delete_reverts_the_creation_of_a_topic_only_on_request(bob, job):
    state(job, "s.own", "3d")
    bob("topic", "create", "s.new", "-y")
    words, scope = ("apply", "--delete", "-y"), {"topics": ["s.*"]}
    assert "topic s.new was created" in state(job, "s.own", "3d", *words, scope=scope, code=5).err
    state(job, "s.own", "3d", *words, "--revert-drift", "topic/s.new", scope=scope)
    assert "s.new" not in bob("topic", "list").out.split()


@pytest.mark.parametrize("topic", ["adopted", "saved"])
def test_edits_after_an_adopted_hotfix_are_no_reverts(bob, job, topic):
    state(job, topic, "3d")
    hotfix(bob, topic, "20d")
    if topic == "saved":
        job("state", "apply", "--plan", "-", "-y", stdin=state(job, topic, "20d", "plan", "-o", "json").out.encode())
    else:
        state(job, topic, "20d")
    assert "state files" not in newest(bob)["title"]
    assert "reverts" not in state(bob, topic, "3d").err


def test_an_adopted_topic_can_be_deleted(bob, job):
    bob("topic", "create", "a.hand", "-y")
    state(job, "a.hand", "3d")
    state(job, "a.own", "3d", "apply", "--delete", "-y", scope={"topics": ["a.*"]})
    assert "a.hand" not in bob("topic", "list").out


def test_a_hotfix_is_protected_from_any_value_until_an_apply_declares_it(bob, job, monkeypatch):
    state(job, "pending", "12h")
    hotfix(bob, "pending", "10d")
    earlier = state(job, "pending", "10d", "plan", "-o", "json").out
    name = hotfix(bob, "pending", "30d")
    job("state", "apply", "--plan", "-", "-y", stdin=earlier.encode())
    state(job, "another-file", "30d", owner="another")
    job(
        "state",
        "apply",
        "-",
        "-y",
        stdin=b"owner: %b\ntopics: [{name: pending, configs: {}}]" % job.home.parent.name.encode(),
    )
    state(job, "pending", "30d", "apply", "--dry-run")
    with monkeypatch.context() as patch:
        patch.setattr("logctl.admin.contexts.session.is_read_only_shell", lambda: True)
        state(job, "pending", "30d")
    refused = state(job, "pending", "2d", code=5)
    assert name in refused.err
    state(job, "pending", "2d", "apply", "-y", "--on-drift", "revert")
    assert "already matches" in state(job, "pending", "2d").err


def test_a_run_of_many_owners_has_a_short_description(job):
    text = "---\n".join(f"owner: team-{n}\ntopics: [{{name: events-of-team-{n}}}]\n" for n in range(9))
    job("state", "apply", "-", "-y", stdin=text.encode())
    assert len(newest(job)["description"]) < 160


def test_the_undo_of_a_run_is_a_hotfix(bob, job):
    state(job, "undone", "20d")
    state(job, "undone", "3d")
    run = newest(bob)
    assert "retention.ms" in run["description"]
    assert run["title"].endswith(f"the state files of owner {job.home.parent.name}")
    assert f"{run['name']},{run['title']}" in bob("audit", "list", "-o", "csv", "--columns", "id,what").out
    bob("audit", "undo", run["name"], "-y")
    state(job, "undone", "3d", code=5)


def test_other_reverts_are_named_each_on_a_line(bob, job):
    quotas = [{"client_id": "app", "limits": {"consumer_byte_rate": 9_000_000}}]
    assert "client-id=app: all clients" in state(job, "gone", "3d", "plan", quotas=quotas).out
    state(job, "gone", "3d", quotas=quotas)
    bob("topic", "delete", "gone", "-y")
    bob("quota", "unset", "consumer_byte_rate", "--client-id", "app", "-y")
    unset = newest(bob)
    of_topic, line = re.findall("this plan reverts.*", state(job, "gone", "3d", quotas=quotas, code=5).err)
    assert all(text in line for text in (unset["name"], unset["by"], unset["at"], "client-id=app"))
    assert "topic gone" in of_topic


def test_start_groups_reaches_the_step(job):
    state(job, "grown", "3d")
    plan = state(job, "grown", "3d", "plan", "--start-groups", "all", "-o", "json", partitions=2).out
    assert json.loads(plan)["steps"][0]["arguments"]["start_groups"] == "all"


def test_an_export_omits_the_topics_of_the_journal_silently(job):
    done = job("state", "export", "--kind", "topics")
    assert "_logctl" not in done.out + done.err


def test_a_declared_password_gives_one_line(job, monkeypatch):
    monkeypatch.setenv("MAIL_PASSWORD", "secret")
    users = [{"name": "mail", "password": "env:MAIL_PASSWORD"}]
    state(job, "mail", "3d", users=users)
    (line,) = state(job, "mail", "3d", users=users).err.splitlines()
    assert "not compared" in line


def test_drift_is_not_reverted_unasked_without_a_shared_journal(tmp_path):
    with several_up(tmp_path, {}, 1) as bootstrap:
        bob = Operator(bootstrap, tmp_path / "bob")
        state(bob, "hot", "3d")
        assert hotfix(bob, "hot", "20d") in state(bob, "hot", "3d", code=5).err
        state(bob, "hot", "20d")
        assert "reverts" not in state(bob, "hot", "3d").err


def test_only_a_prompt_confirms_a_revert_that_deletes_records(bob, job, address, tmp_path, monkeypatch):
    path = tmp_path / "shop.yaml"
    path.write_text("owner: asked\ntopics: [{name: asked, configs: {retention.ms: 3d}}]")
    job("state", "apply", path, "-y")
    name = hotfix(bob, "asked", "20d")
    with api.connect(bootstrap=address) as cluster, pytest.raises(api.Declined, match=name):
        cluster.state.apply(str(path)).apply(yes=True)
    monkeypatch.setattr("logctl.cli.shell.confirm.can_ask", lambda: True)
    monkeypatch.setattr("logctl.cli.shell.confirm.ask_line", lambda question: "y")
    job("state", "apply", path, "-y", code=5)
    assert name in job("state", "apply", path).err
    job("state", "plan", path, "--exit-code")


def test_a_deletion_names_the_hotfix_of_its_topic(bob, job):
    state(job, "d.old", "3d")
    name = hotfix(bob, "d.old", "20d")
    assert name in state(job, "d.new", "3d", "apply", "--delete", "-y", scope={"topics": ["d.*"]}, code=5).err


def test_an_edited_export_is_no_drift(bob, job):
    bob("topic", "create", "by-hand", "--config", "retention.ms=30d")
    hotfix(bob, "by-hand", "20d")
    exported = job("state", "export", "--kind", "topics", "--topic", "by-hand").out
    edited = exported.replace("1728000000", "86400000").encode()
    assert "0 drifts" in job("state", "apply", "-", "-y", stdin=edited).err
    assert "86400000" in job("state", "export", "--kind", "topics", "--topic", "by-hand").out


def test_refuse_stops_at_any_drift_and_keep_applies_the_edits(bob, job):
    state(job, "choice", "3d")
    hotfix(bob, "choice", "1d")
    state(job, "choice", "3d", "apply", "-y", "--on-drift", "refuse", partitions=2, code=5)
    bob("topic", "alter", "choice", "--partitions", "3", "-y")
    kept = state(job, "choice", "3d", "apply", "-y", "--on-drift", "keep").err
    assert re.findall("write `(.*?)`", kept) == ["partitions: 3", "retention.ms: 86400000"]
    state(job, "choice", "1d", "plan", "--on-drift", "refuse", "--exit-code", partitions=3)


def test_the_printed_entries_adopt_created_resources(bob, job):
    text = "owner: new\nscope: {topics: [n.*], acls: ['User:n'], quotas: [user=n]}\n"
    sections = {"topics": ["{name: n.a}"], "acls": [], "quotas": []}

    def apply(choice):
        file = text + "".join(f"{name}: [{', '.join(entries)}]\n" for name, entries in sections.items())
        return job("state", "apply", "-", "--delete", "-y", "--on-drift", choice, stdin=file.encode()).err

    apply("keep")
    bob("topic", "create", "n.b", "--config", "cleanup.policy=compact,delete")
    bob("acl", "grant", "--principal", "User:n", "--topic", "n.b", "--operation", "read", "-y")
    bob("quota", "set", NO_LOGINS, "--user", "n", "producer_byte_rate=1MiB", "-y")
    for entry, section in re.findall("add `- (.*?)` to `(.*?)`", apply("keep")):
        sections[section].append(entry)
    assert [*map(len, sections.values())] == [2, 1, 1]
    assert "already matches" in apply("refuse")


def test_a_resource_that_left_the_files_can_come_back(bob, job, tmp_path):
    def apply(name, *topics):
        (tmp_path / name).write_text(json.dumps({"owner": "two", "topics": [{"name": topic} for topic in topics]}))
        job("state", "apply", tmp_path, "-y", "--on-drift", "keep")

    apply("a.json", "left")
    apply("b.json", "stayed")
    apply("a.json")
    bob("topic", "delete", "left", "stayed", "-y")
    apply("a.json", "left")
    apply("b.json", "stayed")
    assert {"left", "stayed"} & {*bob("topic", "list", "-o", "name").out.split()} == {"left"}


@pytest.mark.parametrize("was_applied", [False, True])
def test_the_retention_that_a_restore_raised_is_drift(bob, job, tmp_path, was_applied):
    topic, store = f"restored-{was_applied}", ("--store", tmp_path)
    if was_applied:
        state(job, topic, "1d")
    bob("topic", "create", topic, "--partitions", "1", "--config", "retention.ms=1d", "--if-not-exists")
    bob(
        "record",
        "produce",
        topic,
        "--json",
        "--allow=copies-expire",
        stdin=b'{"value": "old", "timestamp": 1000000000000}',
    )
    bob("backup", "create", *store, "--topic", topic, "-y")
    bob("topic", "delete", topic, "-y")
    bob("backup", "restore", *store, "--topic", topic, "-y")
    assert "deletes records" in state(job, topic, "1d", code=5).err


def test_a_plan_without_drift_does_not_read_the_history(job, monkeypatch):
    state(job, "quiet", "3d")
    monkeypatch.setattr("logctl.admin.state.authors.journal_to_read", None)
    state(job, "quiet", "2d", "plan", "--exit-code", code=3)


@pytest.fixture(scope="module")
def commands():
    with KillableCommands() as killable:
        yield killable


@pytest.mark.parametrize("seed", range(int(os.environ.get("LOGCTL_DRIFT_SEEDS", 2))))
def test_keep_loses_no_drift_and_applies_every_other_edit(address, tmp_path, commands, seed):
    story = DriftStory(address, tmp_path, commands, seed)
    story.play(40)
    story.apply_with_forged_values()


def test_a_piped_plan_is_complete_and_sets_edits_apart(bob, job):
    state(job, "piped", "3d")
    hotfix(bob, "piped", "1d")
    quotas = [{"user": f"piped-{number}", "limits": {"producer_byte_rate": 2**20}} for number in range(30)]
    lines = state(job, "piped", "3d", "plan", "--on-drift", "revert", quotas=quotas).out.splitlines()
    assert sum(line.startswith("change the quota of user piped-") for line in lines) == 30
    assert "quota user=piped-0" in next(line for line in lines if "Edits of the files" in line)
    assert lines[-1] == "30 additions, 1 change, 0 deletions, 1 drift reverted"


def test_only_decisions_are_warnings(bob, job, monkeypatch):
    monkeypatch.setenv("PASSWORD", "secret")
    users = [{"name": name, "password": "env:PASSWORD"} for name in ("w.first", "w.second")]
    acls = [{"preset": "producer", "principal": "User:w.second", "topic": "w.own"}]
    sections = {"acls": acls, "scope": {"topics": ["w.*"], "quotas": ["user=w.*"]}}
    state(job, "w.own", "3d", users=users[:1], **sections)
    applied = state(job, "w.own", "3d", users=users, **sections).err
    assert ("warning" in applied, "w.first were not compared" in applied) == (False, True)
    bob("topic", "create", "w.stray")
    warnings = re.findall("warning: (.*)", state(job, "w.own", "1d", **sections).err)
    assert ["no longer declared" in text for text in warnings] == [True, True, False]


def test_keep_names_an_added_setting_and_the_edit_that_it_leaves_out(bob, job):
    words = "apply", "--on-drift", "keep", "-y"
    assert "warning" not in state(job, "both", "3d", *words).err
    bob("config", "set", "--topic", "both", "retention.ms=10d", "max.message.bytes=2000000", "-y")
    kept = state(job, "both", "20d", *words).err
    assert (kept.count("edit is not applied"), "write `max.message.bytes: 2000000`" in kept) == (1, True)


def test_another_tools_hotfix_of_a_topic_that_an_earlier_release_created_is_drift(job, address, monkeypatch):
    with monkeypatch.context() as earlier:
        earlier.setattr("logctl.admin.journal.journal.__version__", "")
        earlier.setattr("logctl.admin.state.imports.read_last_applied", lambda *_, **__: None)
        state(job, "upgraded", "3d", owner="early")
    assert "0 drifts" in state(job, "upgraded", "2d", "plan", owner="early").out
    entry = ConfigEntry("retention.ms", "-1", incremental_operation=AlterConfigOpType.SET)
    topic = ConfigResource("topic", "upgraded", incremental_configs=[entry])
    admin = AdminClient({"bootstrap.servers": address})
    admin.incremental_alter_configs([topic])[topic].result()
    state(job, "upgraded", "3d", owner="early", code=5)


def declared_file(job, name, **fields):
    path = job.home.parent / f"{name}.json"
    path.write_text(json.dumps({"owner": name, "topics": [{"name": name, "partitions": 1, **fields}]}))
    return path


@pytest.mark.parametrize("fields", [{}, {"configs": {}}])
def test_an_added_setting_is_counted_as_drift_and_its_printed_command_removes_it(bob, job, fields):
    name = f"added{len(fields)}"
    path = declared_file(job, name, **fields)
    job("state", "apply", path, "-y")
    hotfix(bob, name, "1h")
    for choice in ((), *(("--on-drift", word) for word in ("keep", "refuse", "revert"))):
        shown = job("state", "plan", path, "--prune", "--exit-code", *choice).out
        assert "1 drift kept" in shown
        assert "only by drift" in shown
        document = job.json("state", "plan", path, "--fail-on-drift", *choice, code=3)
        assert [entry["kind"] for entry in document["consequences"]] == ["drift-kept"]
        assert len(job.json("state", "plan", path, *choice)["warnings"]) == 1
        applied = job("state", "apply", path, "--prune", "-y", *choice).err
        assert "1 drift kept" in applied
        assert (shown.count("drift is kept"), applied.count("drift is kept")) == (1, 1)
    job(*shlex.split(re.findall("`logctl (state apply [^`]+)`", applied)[0]), "-y")
    assert "already matches" in job("state", "plan", path, "--fail-on-drift").out


def test_the_drift_check_fails_without_a_record_and_for_a_deleted_topic(bob, job):
    path = declared_file(job, "nightly")
    check = "state", "plan", path, "--fail-on-drift", "--on-drift", "keep"
    job(*check, code=1)
    job("state", "apply", path, "-y")
    job(*check)
    bob("topic", "delete", "nightly", "-y")
    job(*check, code=3)


@pytest.mark.parametrize("section", ["acls", "quotas"])
def test_the_undo_of_a_removal_is_drift(bob, job, section):
    name = f"revived-{section}"
    entries = {
        "acls": {"principal": f"User:{name}", "operation": "read", "resource_type": "topic", "resource_name": name},
        "quotas": {"user": name, "limits": {"producer_byte_rate": 1000}},
    }
    path = declared_file(job, name)
    path.write_text(json.dumps({**json.loads(path.read_text()), section: [entries[section]]}))
    apply = "state", "apply", path, "--prune", "--on-drift", "keep", "-y"
    check = "state", "plan", path, "--prune", "--fail-on-drift"
    job(*apply)
    declared_file(job, name)
    job(*apply)
    job(*check)
    bob("audit", "undo", newest(bob)["name"], "-y")
    for _ in range(2):
        assert "to adopt it, add `- {" in job(*apply).err
    job(*check, code=3)
    job(*apply, "--revert-drift", f"*{name}*")
    assert name not in bob(section[:-1], "list").out
    job(*check)
