"""A job without a context saves the topics that it deletes, and a colleague gets their records back."""

import json
import re
import shlex

import pytest
from confluent_kafka import admin
from support.clusters.node import running_node
from support.repository_story import Repository
from support.team import Operator

from logctl.admin.configs.closing_marker import marked
from logctl.client.admin.topics import delete_topic_by_id

VARIABLE = "LOGCTL_BACKUP_STORE"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node"), {}) as running:
        Operator(running.address, tmp_path_factory.mktemp("home"))("audit", "share", "-y")
        yield running


@pytest.fixture
def store(tmp_path):
    (tmp_path / "store").mkdir()
    return str(tmp_path / "store")


@pytest.fixture
def job(node, tmp_path):
    return Operator(node.address, tmp_path / "job")


def apply(job, owner, *names, code=0):
    path = job.home.parent / f"{owner}.yaml"
    topics = ", ".join(f"{{name: {owner}.{name}, partitions: 1}}" for name in names)
    path.write_text(f"owner: {owner}\nscope: {{topics: ['{owner}.*']}}\ntopics: [{topics}]\n")
    return job("state", "apply", path, "--delete", "-y", code=code)


def printed_restore(text):
    return shlex.split(re.findall("`logctl (backup restore [^`]+)`", text)[0])


def test_a_colleague_restores_the_deleted_topic_and_not_its_successor(node, job, store, tmp_path):
    colleague = Operator(node.address, tmp_path / "colleague")
    job.env[VARIABLE] = store
    apply(job, "ship", "old", "new")
    job("record", "produce", "ship.old", stdin=b"a\n")
    job("backup", "create", "--topic", "ship.old")
    job("record", "produce", "ship.old", stdin=b"b\n")
    apply(job, "ship", "new")
    undo = "audit", "undo", job.json("audit", "list")["plans"][-1]["name"], "-y"
    assert VARIABLE in colleague(*undo, code=1).err
    apply(job, "ship", "new", "old")
    job("backup", "create", "--topic", "ship.old")
    command = printed_restore(job(*undo, code=9).err)
    assert "--store" in command
    job("topic", "delete", "ship.old", "-y")
    colleague.env[VARIABLE] = store
    command = printed_restore(colleague(*undo, code=1).err)
    del colleague.env[VARIABLE]
    colleague(*command, "-y")
    assert colleague("record", "consume", "ship.old").out.split() == ["a", "b"]


def test_the_undo_of_an_unsaved_deletion_names_the_last_backup(job, store):
    apply(job, "mail", "old")
    job("record", "produce", "mail.old", stdin=b"a\n")
    job("backup", "create", "--topic", "mail.old", "--store", store)
    apply(job, "mail", "new")
    assert VARIABLE in job("audit", "undo", "last", "--dry-run").out
    job.env[VARIABLE] = store
    job(*printed_restore(job("audit", "undo", "last", "--dry-run").out), "-y")
    assert job("record", "consume", "mail.old").out.split() == ["a"]


@pytest.mark.parametrize("value", ["", "/no/such/folder"])
def test_nothing_is_deleted_without_the_named_store(job, value):
    owner = f"bill{len(value)}"
    job.env[VARIABLE] = value
    apply(job, owner, "old")
    assert "are not deleted" in apply(job, owner, "new", code=1).err
    job("topic", "describe", f"{owner}.old")


def printed_restores(result):
    commands = re.findall("`logctl (backup restore [^`]+)`", result.out + result.err)
    return [*map(shlex.split, dict.fromkeys(commands))]


@pytest.mark.parametrize("is_created", [False, True])
def test_the_creation_of_a_saved_topic_prints_its_restore(node, job, store, tmp_path, is_created):
    owner = f"back{int(is_created)}"
    later, colleague = Operator(node.address, tmp_path / "later"), Operator(node.address, tmp_path / "colleague")
    job.env[VARIABLE] = later.env[VARIABLE] = store
    assert not printed_restores(apply(job, owner, "old"))
    job("record", "produce", f"{owner}.old", stdin=b"a\n")
    apply(job, owner, "new")
    path = tmp_path / f"{owner}.yaml"
    path.write_text(path.read_text().replace(".new", ".old"))
    before, after = printed_restores(later("state", "apply", path, "-y" if is_created else "--dry-run"))
    colleague(*(after if is_created else before), "-y")
    assert colleague("record", "consume", f"{owner}.old").out.split() == ["a"]


def test_a_topic_that_was_deleted_and_created_again_is_not_offered_for_adoption(node, job, store, tmp_path):
    job.env[VARIABLE], path = store, tmp_path / "again.yaml"
    path.write_text("owner: again\ntopics: [{name: again, partitions: 1, configs: {retention.ms: 999999999}}]")
    words = "state", "apply", path, "--on-drift", "keep", "-y"
    job(*words)
    job("record", "produce", "again", stdin=b"a\n")
    job("topic", "delete", "again", "-y")
    client = admin.AdminClient({"bootstrap.servers": node.address})
    client.create_topics([admin.NewTopic("again", 1)])["again"].result(30)
    for _ in range(2):
        result = job(*words)
        text = " ".join((result.out + result.err).split())
        assert "topic again was deleted by" in text
        assert "--revert-drift topic/again" in text
        assert "adopt" not in text
    job(*printed_restores(result)[0], "-y")
    assert job("record", "consume", "again").out.split() == ["a"]
    result = job(*words)
    assert "created again" not in result.out + result.err


def test_a_topic_that_other_tools_deleted_and_created_again_is_recognised_by_its_id(node, job, tmp_path):
    (path := tmp_path / "twice.yaml").write_text("owner: twice\ntopics: [{name: twice, configs: {retention.ms: 1d}}]")
    words = "state", "apply", path, "--on-drift", "keep", "-y"
    job(*words)
    client = admin.AdminClient({"bootstrap.servers": node.address})
    client.delete_topics(["twice"])["twice"].result(30)
    client.create_topics([admin.NewTopic("twice", 1)])["twice"].result(30)
    for _ in range(2):
        result = job(*words)
        assert "topic twice was deleted and created again" in " ".join((result.out + result.err).split())


def test_a_job_obeys_the_rules_that_a_variable_names(job, tmp_path):
    job("topic", "create", "guarded")
    (rules := tmp_path / "rules.yaml").write_text("protected: [{topics: [guarded]}]")
    job.env["LOGCTL_RULES"] = str(rules)
    assert "protected" in job("topic", "delete", "guarded", "-y", code=5).err
    job.env["LOGCTL_RULES"] = ""
    assert "LOGCTL_RULES" in job("topic", "delete", "guarded", "-y", code=5).err


def test_an_outdated_clone_lowers_no_retention_unasked(job, tmp_path):
    repository, clones = Repository(tmp_path / "origin"), []
    for retention in ("86400000", "864000000"):
        repository.commit("aged", {"aged": {"retention.ms": retention}})
        clones.append(repository.checkout() / "kafka")
        job("state", "apply", clones[-1], "-y")
    job("state", "apply", clones[0], "-y", "--on-drift", "revert", code=5)
    job("state", "apply", clones[0], "-y", "--allow", "old-files-applied")


def test_a_topic_that_a_producer_created_again_is_adopted_with_its_restore(job, store):
    job.env[VARIABLE] = store
    apply(job, "late", "old")
    job("record", "produce", "late.old", "--timestamp", "1m", stdin=b"a\n")
    apply(job, "late", "new")
    job("record", "produce", "late.old", "--create", stdin=b"b\n")
    (path := job.home.parent / "late.yaml").write_text(path.read_text().replace(".new", ".old"))
    [command] = printed_restores(job("state", "plan", path))
    job(*command, "-y")
    assert job("record", "consume", "late.old").out.split() == ["a", "b"]
    assert not printed_restores(job("state", "plan", path))


def test_the_next_job_finishes_a_deletion_whose_topic_is_closed(node, job, tmp_path):
    apply(job, "shut", "old")
    client = admin.AdminClient({"bootstrap.servers": node.address})
    [setting] = marked({}, "deletion").items()
    entry = admin.ConfigEntry(*setting, incremental_operation=admin.AlterConfigOpType.SET)
    closed = admin.ConfigResource("topic", "shut.old", incremental_configs=[entry])
    client.incremental_alter_configs([closed])[closed].result(30)
    (path := tmp_path / "shut.yaml").write_text("owner: shut\ntopics: [{name: shut.new}]")
    job("state", "apply", path, "--prune", "--on-drift", "keep", "-y")
    assert "shut.old" not in job("topic", "list").out


def test_a_retried_record_from_before_the_deletion_does_not_pass_for_a_restore(job, store):
    job.env[VARIABLE] = store
    apply(job, "retry", "old")
    job("record", "produce", "retry.old", stdin=b"a\n")
    apply(job, "retry", "new")
    job("record", "produce", "retry.old", "--create", "--timestamp", "1m", stdin=b"b\n")
    (path := job.home.parent / "retry.yaml").write_text(path.read_text().replace(".new", ".old"))
    [command] = printed_restores(job("state", "plan", path))
    job(*command, "-y")
    assert not printed_restores(job("state", "plan", path))


@pytest.mark.parametrize("is_adopted", [False, True])
@pytest.mark.parametrize("shape", ["partitions: 2", "configs: {retention.ms: 999999999}"])
def test_the_restore_is_that_of_the_declared_topic_and_not_of_an_accidental_one(job, store, shape, is_adopted):
    job.env[VARIABLE], name = store, f"twice{len(shape)}{int(is_adopted)}"
    path, text = job.home.parent / f"{name}.yaml", f"owner: {name}\ntopics: [{{name: {name}.old, {shape}}}]"
    path.write_text(text)
    job("state", "apply", path, "-y")
    job("record", "produce", f"{name}.old", stdin=b"a\n")
    apply(job, name, "new")
    job("record", "produce", f"{name}.old", "--create", stdin=b"b\nc\n")
    job("topic", "delete", f"{name}.old", "-y")
    if is_adopted:
        job("record", "produce", f"{name}.old", "--create", stdin=b"d\n")
    path.write_text(text)
    result = job("state", "plan", path)
    job(*printed_restores(result)[0], "-y")
    assert sorted(job("record", "consume", f"{name}.old").out.split()) == ["a", "d"][: 1 + is_adopted]
    assert "(2 records, 1 partition)" in " ".join((result.out + result.err).split())
    assert not printed_restores(job("state", "plan", path))


def pruning(job, owner, verb, *options, code=0, **sections):
    path = job.home.parent / f"{owner}.json"
    path.write_text(json.dumps({"owner": owner, **sections}))
    return job("state", verb, path, "--prune", "--on-drift", "keep", *options, code=code)


def topics(*names):
    return [{"name": name, "partitions": 1} for name in names]


@pytest.mark.parametrize("restores_first", [False, True])
def test_a_colleague_undoes_the_other_steps_of_a_deletion(node, job, store, tmp_path, restores_first):
    colleague, name = Operator(node.address, tmp_path / "colleague"), f"mixed{int(restores_first)}"
    job.env[VARIABLE] = colleague.env[VARIABLE] = store
    quotas = [{"user": name, "limits": {"producer_byte_rate": 1000}}]
    pruning(job, name, "apply", "-y", topics=topics(name))
    job("record", "produce", name, stdin=b"a\n")
    pruning(job, name, "apply", "-y", quotas=quotas)
    undo = "audit", "undo", job.json("audit", "list")["plans"][-1]["name"]
    [restore] = printed_restores(colleague(*undo, "--dry-run", code=None))
    if restores_first:
        colleague(*restore, "-y")
    assert printed_restores(colleague(*undo, "-y", code=0 if restores_first else 4)) == [restore]
    assert name not in colleague("quota", "list").out
    colleague(*restore, "-y")
    assert colleague("record", "consume", name).out.split() == ["a"]


def test_the_undo_of_a_cancelled_job_names_each_deleted_topic(node, job, store, tmp_path, monkeypatch):
    colleague = Operator(node.address, tmp_path / "colleague")
    job.env[VARIABLE] = colleague.env[VARIABLE] = store
    pruning(job, "cut", "apply", "-y", topics=topics("cut.0", "cut.1", "cut.2", "cut.3"))

    def interrupt_after_deletion(cluster, name, *arguments):
        outcome = delete_topic_by_id(cluster, name, *arguments)
        if name == "cut.2":
            raise KeyboardInterrupt
        return outcome

    monkeypatch.setattr("logctl.admin.topics.changes.delete_topic_by_id", interrupt_after_deletion)
    pruning(job, "cut", "apply", "-y", topics=topics("cut.0"), code=130)
    refused = colleague("audit", "undo", job.json("audit", "list")["plans"][-1]["name"], "-y", code=1)
    assert [words[words.index("--topic") + 1] for words in printed_restores(refused)] == ["cut.1", "cut.2"]


def test_a_plan_that_deletes_several_topics_names_their_store(job, store):
    job.env[VARIABLE] = store
    pruning(job, "many", "apply", "-y", topics=topics("many.0", "many.1", "many.2"))
    shown = pruning(job, "many", "plan", topics=topics("many.0")).out
    assert re.findall(rf"save topic (\S+) .* in file://{re.escape(store)}", shown) == ["many.1", "many.2"]


@pytest.mark.parametrize("restorer", ["job", "colleague"])
def test_a_restored_topic_with_fewer_partitions_needs_no_other_restore(node, job, store, restorer, tmp_path):
    restoring = Operator(node.address, tmp_path / restorer)
    name = f"grown-{restorer}"
    job.env[VARIABLE], grown = store, [{"name": name, "partitions": 2}]
    client = admin.AdminClient({"bootstrap.servers": node.address})
    pruning(job, name, "apply", "-y", topics=topics(name))
    job("backup", "create", "--topic", name)
    pruning(job, name, "apply", "-y", topics=grown)
    client.delete_topics([name])[name].result(30)
    restored = restoring("backup", "restore", "--topic", name, "--store", store, "-y")
    assert ("gets partitions=1" in restored.err, "must follow" in restored.err) == (True, False)
    result = pruning(job, name, "apply", "-y", topics=grown)
    assert not printed_restores(result)
    assert "restored from a backup" in result.err
    assert f"--revert-drift topic/{name}" in result.err
    client.delete_topics([name])[name].result(30)
    client.create_topics([admin.NewTopic(name, 1)])[name].result(30)
    assert "perhaps by a producer" in pruning(job, name, "plan", topics=grown).out


def test_the_refusal_of_a_plan_that_is_only_listed_names_its_other_steps(node, job, store, tmp_path, monkeypatch):
    colleague = Operator(node.address, tmp_path / "colleague")
    job.env[VARIABLE] = colleague.env[VARIABLE] = store
    pruning(job, "listed", "apply", "-y", topics=topics("listed.old"))
    pruning(job, "listed", "apply", "-y", topics=topics("listed.new"))
    monkeypatch.setattr("logctl.admin.journal.review.can_take_over", lambda document: False)
    refused = colleague("audit", "undo", job.json("audit", "list")["plans"][-1]["name"], "-y", code=1)
    assert "--topic listed.old" in refused.err
    assert "(topic listed.new); to take them back, revert the state files" in refused.err
