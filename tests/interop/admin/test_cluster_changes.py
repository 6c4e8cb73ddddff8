"""`cluster changes` shows the changes that Apache's tools make on a secured cluster, by each source, and no secret."""

import itertools
import json
import random
import shutil
import zlib

import pytest
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from support.change_laws.operator import Operator
from support.change_laws.secured_site import ADMIN, secured_site
from support.clients.tools import shared_tools
from support.clusters.apache import apache_node
from support.waiting import wait_until

SECRET = "31415926535"
VIEWER = "viewer"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule"


class ApacheTools:
    """Makes random changes, and returns each as (kind, name, action, field, old, new)."""

    def __init__(self, site, chance):
        self._site, self._chance, self._values, self._rules = site, chance, {}, set()
        self._topics, self._numbers = {}, iter(range(1000))
        login = site.login(ADMIN)
        jaas = f'{SCRAM} required username="{login.pop("sasl.username")}" password="{login.pop("sasl.password")}";'
        self._config = site.folder / "tools.properties"
        self._config.write_text("".join(f"{k}={v}\n" for k, v in (login | {"sasl.jaas.config": jaas}).items()))

    def _run(self, tool, *words):
        where = "--bootstrap-server", self._site.bootstrap, "--command-config", str(self._config)
        done = shared_tools().run(tool, *where, *words)
        assert done.code == 0, done.stdout + done.stderr
        self._site.settle()

    def _alter(self, kind, name, entity, field, value, shown=None):
        old = self._values.pop((kind, name, field), None)
        if old and not shown and self._chance.random() < 0.4:
            self._run("ConfigCommand", *entity, "--alter", "--delete-config", field)
            return kind, name, "changed", field, old, None
        self._run("ConfigCommand", *entity, "--alter", "--add-config", f"{field}={value}")
        self._values[kind, name, field] = shown or value
        return kind, name, "changed", field, old, shown or value

    def _number(self):
        return str(10_000_000 + next(self._numbers))

    def create(self):
        name = f"t{self._number()}"
        self._run("TopicCommand", "--create", "--topic", name, "--replica-assignment", "1:2")
        self._topics[name] = {"count": 1, "replicas": "1,2"}
        return "topic", name, "created", None, None, "1 partition, 2 replicas"

    def delete(self):
        name = self.create()[1]
        del self._topics[name]
        self.before_last_step()
        self._run("TopicCommand", "--delete", "--topic", name)
        return "topic", name, "deleted", None, "1 partition, 2 replicas", None

    def grow(self):
        name, topic = self._chance.choice([*self._topics.items()])
        topic["count"] += 1
        self._run("TopicCommand", "--alter", "--topic", name, "--partitions", str(topic["count"]))
        return "topic", name, "changed", "partitions", str(topic["count"] - 1), str(topic["count"])

    def move(self):
        name, topic = self._chance.choice([*self._topics.items()])
        old = topic["replicas"]
        new = topic["replicas"] = self._chance.choice([text for text in ("1,2", "3,1", "2,3") if text != old])
        plan = {"version": 1, "partitions": [{"topic": name, "partition": 0, "replicas": json.loads(f"[{new}]")}]}
        (file := self._site.folder / "move.json").write_text(json.dumps(plan))
        tool = "reassign.ReassignPartitionsCommand"
        self._run(tool, "--execute", "--additional", "--reassignment-json-file", str(file))
        wait_until(
            lambda: self._site.run("reassign status -o json").json["reassignments"][0]["state"] == "done", "the move"
        )
        self._site.settle()
        return "topic", name, "changed", "replicas of partition 0", old, new

    def retain(self):
        name = self._chance.choice([*self._topics])
        return self._alter("topic", name, ("--topic", name), "retention.ms", self._number())

    def tune(self):
        name, entity = self._chance.choice((("2", ("--broker", "2")), ("(all)", ("--broker-defaults",))))
        return self._alter("broker", name, entity, "log.cleaner.backoff.ms", self._number())

    def hide(self):
        field = f"plugin.pin{self._number()}"
        return self._alter("broker", "1", ("--broker", "1"), field, SECRET, "(not shown)")

    def limit(self):
        return self._alter("quota", "user=ann", ("--user", "ann"), "consumer_byte_rate", self._number())

    def grant(self):
        topic = self._chance.choice("ab")
        self._rules ^= {topic}
        verb, action = ("--add", "created") if topic in self._rules else ("--remove", "deleted")
        rule = "--allow-principal", "User:ann", "--operation", "Read", "--topic", topic
        self._run("AclCommand", verb, "--force", *rule)
        return "acl", f"allow User:ann read on topic {topic}", action, None, None, None

    def add_user(self):
        name = f"u{self._number()}"
        password = f"SCRAM-SHA-256=[iterations=4096,password={SECRET}]"
        self._run("ConfigCommand", "--user", name, "--alter", "--add-config", password)
        return "user", name, "created", None, None, "SCRAM-SHA-256 password"


@pytest.mark.parametrize("kafka", ["logctl", "apache"])
def test_each_source_shows_thirty_changes_of_apaches_tools(tmp_path, kafka):
    chance, printed = random.Random(7), []
    with secured_site(kafka, tmp_path) as site:

        def changes(options="", user=VIEWER):
            done = site.run(f"cluster changes -o json {options}", user, home=user)
            assert done.code == 0, done.err
            printed.append(done.out + done.err)
            return done.json

        for right in ("describe", "describe-configs"):
            site.apply(f"acl grant --principal User:{VIEWER} --operation {right} --topic '*' --cluster")
        site.add_user(VIEWER)
        site.settle()
        tools = ApacheTools(site, chance)
        tools.before_last_step = changes
        began = changes()
        steps = [
            getattr(tools, name)
            for name in ["delete", "grow", "move", "retain", "tune", "hide", "limit", "grant", "add_user"]
        ]
        made = []
        for step in [tools.create, *chance.sample(steps * 2, 18), *chance.choices([tools.create, *steps], k=11)]:
            made.append(step())
            changes()
        (controller_login := tmp_path / "controller.properties").write_text("security.protocol=PLAINTEXT\n")
        over_the_wire = changes(f"--controller-config {controller_login}" if kafka == "apache" else "", ADMIN)
        shutil.copytree(min((tmp_path / "data").rglob("__cluster_metadata-0")), tmp_path / "copy")
        answers = [changes(), over_the_wire, changes(f"--folder {tmp_path / 'copy'}")]
        own = site.apply("quota set --user bob consumer_byte_rate=1MiB", home=ADMIN)
        [by_logctl] = changes("--principal bob", ADMIN)["changes"]
    assert [answer["source"] for answer in answers] == ["stored-states", "metadata-log", "folder"]
    for answer in answers:
        later = [change for change in answer["changes"] if change["at_ms"] > began["known_since_ms"]]
        found = [tuple(map(change.get, ("kind", "name", "action", "field", "old", "new"))) for change in later]
        doomed = {change[1] for change in made if change[0] == "topic" and change[2] == "deleted"}
        assert [one for one in found if one[1] != "barrier" and not (one[1] in doomed and one[5])] == made
        assert {change["after_ms"] is None for change in later} == {answer["source"] != "stored-states"}
        assert {change["by"] for change in later} == {None}
    assert by_logctl["plan_id"] == own
    stored = [zlib.decompress(path.read_bytes()) for path in tmp_path.glob("*/state/logctl/changes/*")]
    assert len(stored) == 2
    assert SECRET.encode() in b"".join(path.read_bytes() for path in (tmp_path / "copy").glob("*.log"))
    assert SECRET.encode() not in b"".join([*stored, *map(str.encode, printed)])


def test_a_trimmed_log_of_apache_kafka_is_replayed_before_and_after_a_restart(tmp_path):
    """After the restart, the log starts at a segment's first offset, where no snapshot ends."""
    settings = {
        "internal.metadata.log.segment.bytes": "2000",
        "metadata.log.max.record.bytes.between.snapshots": "1000",
        "metadata.max.retention.bytes": "20000",
        "metadata.max.idle.interval.ms": "0",
    }
    homes, values = itertools.count(), [str(value) for value in range(20_000_000, 20_000_150)]
    with apache_node(tmp_path, settings) as node:
        admin = AdminClient({"bootstrap.servers": node.address})
        admin.create_topics([NewTopic("orders", 1, 1)])["orders"].result()
        for value in values:
            entry = ConfigEntry("segment.bytes", value, incremental_operation=AlterConfigOpType.SET)
            resource = ConfigResource("topic", "orders", incremental_configs=[entry])
            admin.incremental_alter_configs([resource])[resource].result()

        def changes():
            answer = Operator(tmp_path / f"home-{next(homes)}", node.address).run("cluster changes -o json").json
            assert answer["source"] == "metadata-log"
            return answer["changes"]

        wait_until(lambda: changes()[0]["kind"] == "topic", "the trim, which runs once a minute", 150)
        trimmed = changes()
        node.stop()
        node.start()
        restarted = changes()
    pairs = [*itertools.pairwise(values)]
    before, after = ([(one["old"], one["new"]) for one in found if one["field"]] for found in (trimmed, restarted))
    assert (10 < len(before) <= len(after), before) == (True, pairs[-len(before) :])
    assert (after[0][0], after[1:]) == ("(unknown)", pairs[1 - len(after) :])
    assert [one["action"] for one in restarted if one["kind"] == "broker"] == ["left", "returned"]
