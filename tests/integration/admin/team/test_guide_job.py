"""The CI job of the team's guide. The job has few rights, and a new home each time."""

import os
import re
import shlex
import subprocess
import sys
import tempfile
from contextlib import closing
from pathlib import Path

import pytest
import yaml
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from integration.admin.team.test_prefix_owner import Site, new_node
from markdown_it import MarkdownIt
from support.clients.librdkafka import SILENCE
from support.manual import blocks
from support.ports import free_port
from support.team import Operator
from support.waiting import wait_until

from logctl import api
from logctl.admin.journal.tables import DocumentTable
from logctl.admin.journal.team_topics import HISTORY, OPEN_WORK
from logctl.client.deadline import now_ms

DAY_MS = 86_400_000
GUIDE = blocks("guides/team.md")
FILES = {block.note.split()[-1]: block.text for block in GUIDE if block.note.startswith("file ")}
[JOB] = (yaml.safe_load(block.text)["jobs"]["kafka"] for block in GUIDE if "runs-on" in block.text)
CHECKOUT, *STEPS = JOB["steps"]
COMMANDS = [line for step in STEPS for line in re.findall(r"logctl [^>\n]*[^>\s]", step["run"])]
PLAIN_APPLY = COMMANDS[-1].replace(" --prune --on-drift keep", "")
SHOP = "kafka/shop.yaml"
COMMENT_CHARACTERS_MAX = 65_536
LOGIN = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-512", "sasl.password": "oranges"}
APPLICATION = """\
owner: NAME
scope: {acls: ['User:NAME']}
topics: [{name: shop.NAME, configs: {retention.ms: 14d}}]
users: [{name: NAME, password: 'env:PASSWORD'}]
acls: [{principal: 'User:NAME', operation: write, resource_type: topic, resource_name: shop.NAME}]
"""
KAFKA_USER = """\
{owner: strimzi, scope: {acls: ['User:web'], users: [web]}, topics: [{name: shop.web, configs: {retention.ms: 1d}}]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: web}
spec:
  authentication: {type: scram-sha-512}
  authorization: {type: simple, acls: [{resource: {type: topic, name: shop.web}, operations: [Write]}]}
  quotas: {producerByteRate: 1048576}
"""


class Team(Site):
    """A shared cluster. confluent-kafka makes the hotfix, and observes the results."""

    def __init__(self, node, folder, login_address):
        super().__init__(node, folder)
        self.login_address = login_address
        self.client = AdminClient({"bootstrap.servers": self.address, "logger": SILENCE})

    def job(self, user, commands=COMMANDS, code=0):
        home = Path(tempfile.mkdtemp(dir=Path.cwd()))
        (home / "client.properties").write_text(properties(user))
        runner = Operator(self.login_address, home)
        runner.env["PASSWORD"] = LOGIN["sasl.password"]
        for line in commands:
            result = runner(*shlex.split(line.replace("$RUNNER_TEMP", str(home)))[1:], code=code)
        self._barrier.wait()
        return result.out + result.err

    def wait_for_metadata(self):
        self._barrier.wait()

    def retention_ms(self, topic):
        [answer] = self.client.describe_configs([ConfigResource("topic", topic)]).values()
        return int(answer.result(60)["retention.ms"].value)

    def set_retention(self, topic, retention_ms):
        entry = ConfigEntry("retention.ms", str(retention_ms), incremental_operation=AlterConfigOpType.SET)
        resource = ConfigResource("topic", topic, incremental_configs=[entry])
        self.client.incremental_alter_configs([resource])[resource].result(60)
        self._barrier.wait()

    def write_old_records(self, topic):
        producer = Producer({"bootstrap.servers": self.address})
        for _ in range(300):
            producer.produce(topic, b"unread", partition=0, timestamp=now_ms() - 20 * DAY_MS)
        assert producer.flush(60) == 0

    def offsets(self, topic):
        with closing(Consumer({"bootstrap.servers": self.address, "group.id": "witness"})) as consumer:
            return consumer.get_watermark_offsets(TopicPartition(topic, 0), 60)

    def write_error(self, user):
        """Return the error code of a write with the user's first password; None if the record was written."""
        errors = []
        settings = {"bootstrap.servers": self.login_address, "sasl.username": user, "error_cb": errors.append}
        producer = Producer(LOGIN | settings | {"logger": SILENCE})
        producer.produce(f"shop.{user}", b"record", on_delivery=lambda error, _: errors.append(error))
        wait_until(lambda: producer.poll(0.05) and errors, "the result of the write")
        return errors[0] and errors[0].code()


class Repository:
    """A git repository with the guide's workflow. Only GitHub's runner, its checkout and `gh` are imitated."""

    def __init__(self, team, folder):
        self.team, self.folder, self.origin, self.store = team, folder, folder / "infra", folder / "store"
        for made in (self.origin / "kafka", self.store, folder / "bin"):
            made.mkdir(parents=True)
        (folder / "bin/gh").write_text('#!/bin/sh\n[ "$*" = "pr comment 1 --body-file -" ] && cat > "$HOME/comment"\n')
        (folder / "bin/gh").chmod(0o755)
        (self.origin / "rules.yaml").write_text(FILES["rules.yaml"])
        self.git("init", "-b", "main")

    def git(self, *words):
        command = ["git", "-c", "user.name=A", "-c", "user.email=a@example.com", "-C", self.origin, *words]
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()

    def commit(self, text, file=SHOP):
        (self.origin / file).write_text(text)
        self.git("add", ".")
        self.git("commit", "-m", "Edit")
        return self.git("rev-parse", "HEAD")

    def push(self, commit):
        assert self._run("push", "refs/heads/main", commit)[0]

    def pull_request(self, text, *, passes=True):
        """Return the plan in the comment on a change, which is made on top of main."""
        self.git("switch", "--detach")
        self.git("update-ref", "refs/pull/1/merge", commit := self.commit(text))
        self.git("switch", "main")
        has_passed, home = self._run("pull_request", "refs/pull/1/merge", commit)
        comment = (home / "comment").read_bytes().decode()
        assert has_passed == passes, comment
        assert len(comment) <= COMMENT_CHARACTERS_MAX
        *heading, plan = MarkdownIt().parse(comment)
        assert [token.type for token in (*heading, plan)] == ["heading_open", "inline", "heading_close", "code_block"]
        return " ".join(plan.content.split())

    def _run(self, event, ref, commit):
        home = Path(tempfile.mkdtemp(dir=self.folder))
        work = home / "work"
        # Without `ref`, actions/checkout takes the commit that started the run.
        wanted = CHECKOUT.get("with", {}).get("ref", commit).replace("${{ github.ref }}", ref)
        self.git("clone", self.origin, work)
        self.git("-C", work, "fetch", "origin", wanted)
        self.git("-C", work, "checkout", "FETCH_HEAD")
        site = {"LOGCTL_BOOTSTRAP_SERVER": self.team.login_address, "LOGCTL_BACKUP_STORE": str(self.store)}
        values = {"PROPERTIES": properties("workflow"), "NUMBER": "1", "GH_TOKEN": "unused"} | site
        path = os.pathsep.join(map(str, (self.folder / "bin", Path(sys.executable).parent, os.environ["PATH"])))
        has_passed = True
        for step in STEPS:
            condition = step.get("if", "")
            if ("event_name" in condition and f"'{event}'" not in condition) or not (has_passed or "!" in condition):
                continue
            env = {name: values.get(name, text) for name, text in (JOB["env"] | step.get("env", {})).items()}
            env |= {"PATH": path, "HOME": str(home), "RUNNER_TEMP": str(home)}
            done = subprocess.run(["bash", "-ec", step["run"]], cwd=work, env=env, check=False)
            has_passed &= done.returncode == 0
        self.team.wait_for_metadata()
        return has_passed, home


def properties(user):
    return "\n".join(map("=".join, {**LOGIN, "sasl.username": user}.items()))


@pytest.fixture(scope="module", params=["logctl", pytest.param("apache", marks=pytest.mark.java)])
def team(request, tmp_path_factory):
    folder, login_address = tmp_path_factory.mktemp("team"), f"127.0.0.1:{free_port()}"
    node = new_node(request.param, tmp_path_factory.mktemp("node"), login_address)
    node.settings |= {"log.initial.task.delay.ms": "0", "log.retention.check.interval.ms": "100"}
    with node:
        team = Team(node, folder, login_address)
        (folder / "rules.yaml").write_text(FILES["rules.yaml"])
        team.admin(f"audit share --rules {folder / 'rules.yaml'} -y")
        for user in ("topics-job", "access-job", "workflow"):
            team.admin(f"user create {user} --password env:PASSWORD")
        jobs = "--principal User:topics-job --principal User:access-job -y"
        operations = "--operation create --operation alter --operation alter-configs"
        team.admin(f"acl preset team {jobs}")
        team.admin(f"acl grant {jobs} {operations} --topic shop. --pattern prefixed")
        team.admin("acl grant --principal User:access-job --operation alter --cluster -y")
        workflow = "--principal User:workflow -y"
        team.admin(f"acl preset team {workflow}")
        team.admin(
            f"acl grant {workflow} {operations} --operation delete --operation read --topic shop. --pattern prefixed"
        )
        team.admin(f"acl grant {workflow} --operation read --group *")
        team.admin(f"acl grant {workflow} --operation alter --operation alter-configs --cluster")
        yield team


@pytest.fixture
def state_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("kafka").mkdir()
    for name, text in FILES.items():
        Path(name).write_text(text)
    return Path(SHOP)


def test_the_workflow_plans_prunes_and_saves_and_never_applies_old_files(team, tmp_path):
    repository = Repository(team, tmp_path)
    first = "owner: ci\ntopics:\n- {name: shop.ci, configs: {retention.ms: 3d}}\n"
    second = first.replace("3d", "30d")
    later = "- {name: shop.later, configs: {retention.ms: 30d}}\n"
    later += "acls: [{preset: consumer, principal: 'User:mail', topic: shop.later, group: mail}]\n"
    old_commit = repository.commit(first)
    repository.push(old_commit)
    assert "4 additions, 1 change" in repository.pull_request(second + later)
    repository.push(repository.commit(second + later))
    team.write_old_records("shop.later")
    repository.push(old_commit)
    assert (team.retention_ms("shop.ci"), team.offsets("shop.later")) == (30 * DAY_MS, (0, 300))

    team.set_retention("shop.ci", 29 * DAY_MS)
    plan = repository.pull_request(second)
    assert ("save topic shop.later" in plan, plan.count("drift is kept")) == (True, 1)
    assert plan.endswith("4 deletions, 1 drift kept")
    repository.push(repository.commit(second))
    assert "shop.later" not in team.client.list_topics(timeout=60).topics
    assert "User:mail" not in team.admin("acl list").out
    assert team.retention_ms("shop.ci") == 29 * DAY_MS
    team.admin(f"backup restore --topic shop.later --store {repository.store} -y")
    repository.push(repository.commit(second + later))
    assert len(team.admin("record consume shop.later").out.split()) == 300


def test_the_workflow_keeps_a_hotfix_from_a_copy_of_its_file(team, tmp_path):
    repository, text = Repository(team, tmp_path), "owner: copy\ntopics: [{name: shop.c, configs: {retention.ms: 3d}}]"
    repository.push(commit := repository.commit(text))
    (copy := tmp_path / "copy.yaml").write_text(text.replace("3d", "20d"))
    team.admin(f"state apply {copy} -y", code=5)
    team.admin(f"state apply {copy} --hotfix -y")
    repository.push(commit)
    assert team.retention_ms("shop.c") == 20 * DAY_MS


def test_a_comment_holds_refusals_long_plans_and_any_name(team, tmp_path):
    repository = Repository(team, tmp_path)
    repository.commit("owner: text\n")
    too_long = "owner: text\ntopics: [{name: shop.long, configs: {retention.ms: 90d}}]"
    assert "at most 30 days" in repository.pull_request(too_long, passes=False)
    name = "a\n```\r# b\n\n</pre>@all"
    assert "@all" in repository.pull_request(yaml.safe_dump({"owner": "text", name: 1}), passes=False)
    groups = ["``` </pre> @all", *(f"{'é' * 100}{number}" for number in range(600))]
    acl = {"principal": "User:text", "operation": "read", "resource_type": "group"}
    acls = [acl | {"resource_name": group} for group in groups]
    plan = repository.pull_request(yaml.safe_dump({"owner": "text", "acls": acls}))
    assert plan.endswith("has the rest) 601 additions, 0 changes, 0 deletions, 0 drifts")


def test_the_records_that_another_client_has_saved_stay(team, state_file):
    team.job("topics-job")
    team.set_retention("shop.orders", 28 * DAY_MS)
    team.write_old_records("shop.orders")
    assert "drift is kept" in team.job("topics-job")
    assert "deletes records" in team.job("topics-job", [PLAIN_APPLY], code=5)

    state_file.write_text(FILES[SHOP] + "  - {name: shop.expiring, configs: {retention.ms: 14d}}\n")
    team.job("topics-job")
    team.write_old_records("shop.expiring")
    wait_until(lambda: team.offsets("shop.expiring") == (300, 300), "the broker's check of retention")
    assert (team.retention_ms("shop.orders"), team.offsets("shop.orders")) == (28 * DAY_MS, (0, 300))

    team.job("topics-job", [f"{PLAIN_APPLY} --on-drift revert"])
    wait_until(lambda: team.offsets("shop.orders") == (300, 300), "the loss that a revert causes")


@pytest.mark.parametrize(
    ("user", "withdrawal"),
    [
        ("deleted", "user delete deleted --allow user-keeps-access"),
        ("revoked", "acl revoke --principal User:revoked --operation write --topic shop.revoked"),
        ("denied", "acl grant --deny-principal User:denied --operation write --topic shop.denied"),
    ],
    ids=["deleted", "revoked", "denied"],
)
def test_a_leaked_password_does_not_write_again(team, state_file, user, withdrawal):
    state_file.write_text(APPLICATION.replace("NAME", user))
    team.job("access-job")
    assert team.write_error(user) is None
    team.admin(f"{withdrawal} -y")
    team.job("access-job")
    plain = PLAIN_APPLY + " --delete" * (user == "denied")
    assert "withdrawn access" in team.job("access-job", [plain], code=5)

    state_file.write_text(state_file.read_text().replace("14d", "15d"))
    assert "drift is kept" in team.job("access-job", [f"{COMMANDS[-1]} --delete"])
    assert team.retention_ms(f"shop.{user}") == 15 * DAY_MS
    team.job("access-job", [plain], code=5)
    refusal = KafkaError._AUTHENTICATION if user == "deleted" else KafkaError.TOPIC_AUTHORIZATION_FAILED
    assert team.write_error(user) == refusal

    team.job("access-job", [f"{plain} --on-drift revert"])
    assert team.write_error(user) is None


@pytest.mark.parametrize("verb", ["plan", "apply -y"])
def test_a_denied_command_names_the_missing_rights(team, state_file, verb):
    state_file.write_text("owner: limits\nquotas: [{user: web, limits: {producer_byte_rate: 1000}}]\n")
    command = PLAIN_APPLY.replace(" -y", "").replace("state apply", f"state {verb}")
    assert "ask an administrator for `logctl acl grant" in team.job("topics-job", [command], code=8)


def test_a_plan_reads_the_journal_only_if_a_setting_may_be_temporary(team, state_file, monkeypatch):
    def reads_journal(user):
        places.clear()
        team.job(user, [COMMANDS[1]]) if user else team.admin("state plan kafka")
        return not {HISTORY, OPEN_WORK}.isdisjoint(places)

    monkeypatch.setattr("logctl.admin.state.unfinished_signs._PATIENCE_S", 60)
    places, refresh = [], DocumentTable.refresh
    monkeypatch.setattr(DocumentTable, "refresh", lambda table, *to: places.append(table.place) or refresh(table, *to))
    text = "owner: quiet\ntopics:\n- {name: shop.quiet, replication_factor: 1, configs: {retention.ms: 1d}}\n"
    state_file.write_text(text)
    team.job("topics-job")
    state_file.write_text(text.replace("1d", "2d") + "- {name: shop.new, configs: {retention.ms: 1d}}\n")
    assert not reads_journal("topics-job")
    for entity, name, value in (
        ("--topic shop.quiet", "segment.ms", "10000"),
        ("--topic shop.quiet", "retention.bytes", "-1"),
        ("--topic shop.quiet", "min.insync.replicas", "1"),
        ("--topic shop.quiet", "leader.replication.throttled.replicas", "0:1"),
        ("--broker 1", "leader.replication.throttled.rate", "1000000"),
    ):
        assert not reads_journal(None)
        team.admin(f"config set {entity} {name}={value} -y")
        assert reads_journal(None), name
        team.admin(f"config unset {entity} {name} -y")


def test_a_kafka_user_gets_and_loses_access_and_keeps_its_password(team, state_file):
    state_file.write_text(KAFKA_USER)
    team.admin("user create web --password env:PASSWORD")
    team.admin("state apply kafka -y")
    assert team.write_error("web") == KafkaError.TOPIC_AUTHORIZATION_FAILED
    with api.connect(team.address) as connection:
        assert connection.state.apply(SHOP, strimzi_users=True).steps
    team.admin("state lint kafka --strimzi-users")
    team.admin("state apply kafka --strimzi-users --delete -y")
    team.admin("state plan kafka --strimzi-users --delete --exit-code")
    assert team.write_error("web") is None
    assert "1048576" in team.admin("quota list -o json").out
    state_file.write_text(KAFKA_USER.replace("Write", "Read"))
    team.admin("state apply kafka --strimzi-users --delete -y")
    assert team.write_error("web") == KafkaError.TOPIC_AUTHORIZATION_FAILED
