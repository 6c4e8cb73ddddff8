"""--prune, saved plans and passwords, on a shared cluster."""

from __future__ import annotations

import json
import shlex

import pytest
from confluent_kafka import admin
from integration.cli.test_services_state import registry, worker  # noqa: F401
from integration.cli.test_state_drift import SETTINGS, address, bob, commands, job, newest  # noqa: F401
from support.allowances import FIRST_ACL, LAST_ACL
from support.clients.librdkafka import SILENCE
from support.clusters.local_cluster import several_up
from support.drift_story import result
from support.fakes.state_site import write
from support.killed_commands import Kill
from support.ports import free_port
from support.team import Operator

from logctl import api

# ruff: noqa: F811
JOB = "--prune", "--on-drift", "keep", "-y"
RETENTION = "retention.ms"


READER = "reader"


class Site:
    """The resources whose names end with `suffix`, as librdkafka sees and changes them. Each job has a new home."""

    def __init__(self, address, folder, suffix):
        self.address, self.folder, self.suffix, self.jobs = address, folder, suffix, 0
        self.client = admin.AdminClient({"bootstrap.servers": address, "logger": SILENCE})

    def read(self):
        rules = self.client.describe_acls(admin.AclBindingFilter(*binding(None))).result(30)
        cluster = {name: {} for rule in rules if (name := rule.principal.removeprefix("User:")).endswith(self.suffix)}
        for name in self.client.list_topics(timeout=30).topics:
            if name.endswith(self.suffix):
                entries = result(self.client.describe_configs([admin.ConfigResource("topic", name)])).values()
                own = admin.ConfigSource.DYNAMIC_TOPIC_CONFIG.value
                cluster[name] = {entry.name: entry.value for entry in entries if entry.source == own}
        return cluster

    def hotfix(self, name, settings):
        if settings is None:
            result(self.client.delete_acls([admin.AclBindingFilter(*binding(f"User:{name}"))]))
        elif name.startswith(READER):
            result(self.client.create_acls([admin.AclBinding(*binding(f"User:{name}"))]))
        else:
            pairs = (f"{key}={value}" for key, value in settings.items())
            Operator(self.address, self.folder / "operator")("config", "set", "--topic", name, *pairs, "-y")

    def job(self, path, take_over=()):
        self.jobs += 1
        options = (f"--take-over={name}" for name in take_over)
        return Operator(self.address, self.folder / f"job{self.jobs}")("state", "apply", path, *JOB, *options).err


def binding(principal):
    return "topic", "t", "literal", principal, "*", "read", "allow"


@pytest.fixture
def file(tmp_path):
    return tmp_path / "kafka/shop.json"


def changed(result):
    return json.dumps(result["plan"]["steps"] if "plan" in result else result["changes"])


@pytest.mark.parametrize("iterations", [None, 8192])
def test_a_password_that_an_operator_has_set_is_drift(job, bob, file, iterations):
    leaked, other = f"leaked{iterations}", f"other{iterations}"
    job.env["OLD"], bob.env["NEW"] = "old-password", "new-password"
    user = {"password": "env:OLD"} | ({"iterations": iterations} if iterations else {})
    job("state", "apply", write(file, leaked, users=[{"name": name, **user} for name in (leaked, other)]), "-y")
    bob("user", "alter", leaked, "--password", "env:NEW", "--iterations", "4096", "-y")
    words = "state", "apply", file, "-y", *(() if iterations else ("--set-passwords",))
    for _ in range(2):
        steps = changed(job.json(*words, "--on-drift", "keep"))
        assert (leaked in steps, other in steps) == (False, not iterations)
    for choice in (("--on-drift", "refuse"), ()):
        done = job(*words, *choice, code=None)
        assert (done.code != 0, leaked in done.err, "drift" in done.err) == (True, True, True), done
    assert leaked in changed(job.json(*words, "--on-drift", "keep", "--revert-drift", f"user/{leaked}"))
    job(*words, "--on-drift", "refuse")


def test_limits_quotas_mechanisms_and_users_are_pruned(job, file):
    job.env["PASSWORD"] = "a-password"
    both = {"mechanisms": ["SCRAM-SHA-256", "SCRAM-SHA-512"], "password": "env:PASSWORD"}
    users = [{"name": name, **both} for name in ("stays", "leaves")]
    limits = {"producer_byte_rate": 2**20, "consumer_byte_rate": 2**20}
    quotas = [{"user": name, "limits": limits} for name in ("stays", "leaves")]
    job("state", "apply", write(file, "logins", users=users, quotas=quotas), *JOB)
    users[0]["mechanisms"] = ["SCRAM-SHA-512"]
    del limits["consumer_byte_rate"]
    write(file, "logins", users=users[:1], quotas=quotas[:1])
    assert job("state", "apply", file, "-y").err.count("--prune removes it") == 4
    job("state", "apply", file, *JOB)
    exported = job.json("state", "export", "--kind", "users", "--kind", "quotas")
    assert "leaves" not in json.dumps(exported)
    assert [user["mechanisms"] for user in exported["users"] if user["name"] == "stays"] == [["SCRAM-SHA-512"]]
    assert [[*quota["limits"]] for quota in exported["quotas"]] == [["producer_byte_rate"]]


def test_subjects_connectors_and_their_settings_are_pruned_once_the_services_answer(job, file, registry, worker):
    services = "--registry", registry.url, "--connect", worker.url
    config = {"connector.class": "Sink", "dropped": "1"}
    connectors = [{"name": name, "state": "stopped", "config": config} for name in ("stays", "leaves")]
    schemas = [{"subject": "leaves", "format": "avro", "schema": '"string"'}]
    job("state", "apply", write(file, "services", connectors=connectors, schemas=schemas), *JOB, *services)
    del config["dropped"]
    job("state", "apply", write(file, "services", connectors=connectors[:1], schemas=schemas), *JOB, *services)
    assert [*worker.configs] == ["stays"]
    assert "dropped" not in worker.configs["stays"]
    down = f"http://127.0.0.1:{free_port()}"
    done = job(
        "state", "apply", write(file, "services"), *JOB, "--registry", down, "--connect", down, "--timeout", "1s"
    )
    assert done.err.count("cannot be removed") == 2
    job("state", "apply", file, *JOB, *services)
    assert (worker.configs, registry.get("/subjects")) == ({}, [])


def test_a_saved_plan_prunes_and_reverts_the_chosen_drift(address, job, file, tmp_path):
    site, declared = Site(address, tmp_path, "-saved"), {name: {RETENTION: "100000"} for name in ("a-saved", "b-saved")}
    site.job(write(file, "saved", declared | {"old-saved": None}, ["reader-saved"]))
    for name in declared:
        site.hotfix(name, {RETENTION: "200000"})
    plan = job.json("state", "plan", write(file, "saved", declared), *JOB[:3], "--revert-drift", "topic/a-saved")
    (tmp_path / "plan.json").write_text(json.dumps(plan))
    job("state", "apply", "--plan", tmp_path / "plan.json", "-y")
    for _ in range(2):
        assert site.read() == declared | {"b-saved": {RETENTION: "200000"}}
        site.job(file)


@pytest.mark.parametrize("entry", range(5))
def test_the_next_job_finishes_a_killed_prune(address, job, file, tmp_path, commands, entry):
    site = Site(address, tmp_path, suffix := f"-killed{entry}")
    site.job(write(file, suffix[1:], {f"a{suffix}": {RETENTION: "100000"}, f"b{suffix}": None}, [READER + suffix]))
    write(file, suffix[1:], [f"a{suffix}"])
    done = commands.run("state", "apply", str(file), *JOB, "-b", address, env=job.env, kill=Kill(entry, "after"))
    assert done.code < 0
    job("state", "apply", file, *JOB)
    assert site.read() == {f"a{suffix}": {}}


def test_the_job_keeps_what_the_undo_of_a_prune_brought_back(address, job, file, tmp_path):
    site = Site(address, tmp_path, "-undone")
    site.job(write(file, "undone", {"a-undone": {RETENTION: "100000"}}, ["reader-undone"]))
    before = site.read()
    job("state", "apply", write(file, "undone", ["a-undone"]), *JOB)
    job("audit", "undo", newest(job)["name"], "-y")
    site.job(file)
    assert site.read() == before


def test_python_and_a_playbook_prune_strimzi_topics(address, job, file, tmp_path):
    site, paths = Site(address, tmp_path, "-strimzi"), [file.with_name(f"{name}-strimzi.json") for name in "abc"]
    file.parent.mkdir()
    for path in paths:
        topic = {"apiVersion": "kafka.strimzi.io/v1beta2", "kind": "KafkaTopic", "metadata": {"name": path.stem}}
        path.write_text(json.dumps(topic | {"spec": {"partitions": 1}}))
    site.job(file.parent)
    paths.pop().unlink()
    with api.connect(bootstrap=address) as cluster:
        cluster.state.apply([file.parent], prune=True, on_drift="keep").apply(yes=True)
    assert site.read().keys() == {"a-strimzi", "b-strimzi"}
    paths.pop().unlink()
    step = {"change": "state apply", "with": {"files": [str(file.parent)], "prune": True}}
    (tmp_path / "book.yaml").write_text(json.dumps({"name": "prune", "description": "Prune.", "steps": [step]}))
    job("playbook", "run", tmp_path / "book.yaml", "-y")
    assert site.read().keys() == {"a-strimzi"}


@pytest.mark.parametrize("scope", [{}, {"scope": {"topics": ["*"]}}])
def test_a_dropped_topic_that_the_job_cannot_see_is_named_and_stays_recorded(tmp_path, file, scope):
    settings = SETTINGS | {"super.users": "", "allow.everyone.if.no.acl.found": "true"}
    (tmp_path / "node").mkdir()
    with several_up(tmp_path / "node", settings, 1) as address:
        job = Operator(address, tmp_path / "job")
        hiding = "--principal", "User:other", "--operation", "read", "--topic", "hidden", "-y", FIRST_ACL, LAST_ACL
        job("state", "apply", write(file, "shop", ["seen", "hidden"], **scope), "-y")
        job("acl", "grant", *hiding)
        done = job("state", "apply", write(file, "shop", ["seen"], **scope), "-y")
        assert ("topic hidden" in done.err, "already matches" in done.out + done.err) == (True, False)
        assert "topic hidden" in job("state", "apply", file, *JOB, code=None).err
        job("acl", "revoke", *hiding)
        job("state", "apply", file, *JOB)
        assert job("topic", "list", "-o", "name").out.split() == ["seen"]


def test_the_remedy_for_an_inherited_acl_spares_the_declared_acls(job, file):
    job("acl", "grant", "--principal", "User:heir", "--topic", "heir.old", "--operation", "read")
    job.env["HEIR"] = "a-long-password"
    user = {"name": "heir", "password": "env:HEIR", "mechanisms": ["SCRAM-SHA-256", "SCRAM-SHA-512"]}
    write(file, "heir", readers=["heir"], users=[user])
    plan = job.json("state", "plan", file)
    assert "old password" not in str(plan["warnings"])
    [inherited] = (entry for entry in plan["consequences"] if entry["kind"] == "user-inherits")
    job("state", "apply", file, "-y")
    before = job("acl", "list", "--principal", "User:heir", "-o", "csv").out.splitlines()
    for command in inherited["fields"]["commands"]:
        job(*shlex.split(command)[1:], "-y")
    after = job("acl", "list", "--principal", "User:heir", "-o", "csv").out.splitlines()
    assert (len(after), after) == (2, [line for line in before if "heir.old" not in line])
