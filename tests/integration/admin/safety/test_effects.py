"""A change is judged by its effect: on the states between steps, on hidden topics, and by what an undo restores."""

import json
from itertools import count

import pytest
from confluent_kafka.admin import AdminClient
from support.allowances import FIRST_ACL, LAST_ACL
from support.change_laws.operator import Operator
from support.clusters.node import running_node

pytestmark = pytest.mark.smoke

SETTINGS = {
    "num.partitions": "6",
    "log.retention.hours": "240",
    "offsets.topic.num.partitions": "1",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
LOWER_DEFAULT = "config set --broker-defaults log.retention.ms=2d"
_numbers = count()


class Site:
    """An operator whose context has rules and a backup store. In a command or a file, `@` is a new name."""

    def __init__(self, home, address):
        self.home, self.address, self.name = home, address, f"t{next(_numbers)}x"
        self._operator = Operator(home, address)
        (home / "store").mkdir()
        added = self._operator.run(f"context add site -b {address} --rules {self.rules()} --backup-store {home}/store")
        assert added.code == 0, added.err

    def __call__(self, line, code=0, stdin=b""):
        result = self._operator.run(f"{line.replace('@', self.name)} -C site", stdin=stdin)
        assert result.code == code, result.out + result.err
        return result

    def file(self, name, document):
        (self.home / name).write_text(json.dumps(document).replace("@", self.name))
        return self.home / name

    def rules(self, **protected):
        return self.file("rules.yaml", {"protected": [{**protected, "message": "Ask."}] if protected else []})

    def plan(self, line):
        return self(f"{line} --dry-run -o json").json

    def risks(self, line):
        return [step["risk"] for step in self.plan(line)["steps"]]

    def state(self, configs):
        return self.file("state.yaml", {"owner": "a", "topics": [{"name": "@", "configs": configs}]})


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node"), SETTINGS) as node:
        yield node.address


@pytest.fixture
def site(address, tmp_path):
    return Site(tmp_path, address)


@pytest.mark.parametrize(
    ("before", "declared", "risk"),
    [
        ("cleanup.policy=compact --config retention.ms=-1", {"cleanup.policy": "delete"}, "destructive"),
        ("cleanup.policy=compact,delete --config retention.ms=-1", {"cleanup.policy": "compact"}, "safe"),
        ("retention.ms=9d", {}, "safe"),
        ("retention.ms=11d", {}, "destructive"),
    ],
)
def test_a_state_file_sets_and_unsets_in_one_step(site, before, declared, risk):
    site(f"topic create @ --partitions 1 --config {before}")
    line = f"state apply {site.state(declared)} --delete"
    assert site.risks(line) == [risk]
    site(line, code=5 if risk == "destructive" else 0)


def test_a_saved_plan_is_judged_step_by_step_whatever_risk_it_has(site):
    site("topic create @ --partitions 1 --config cleanup.policy=compact")
    plan = site.plan("config set --topic @ cleanup.policy=compact,delete retention.ms=-1")
    [step] = plan["steps"]
    edits = [{name: value} for name, value in step["arguments"]["changes"].items()]
    plan["steps"] = [{**step, "arguments": {**step["arguments"], "changes": edit}} for edit in edits]
    assert step["risk"] == "safe"
    line = f"config set --plan {site.file('plan.json', plan)}"
    assert site.risks(line) == ["destructive", "safe"]
    site(line, code=5)


def test_an_undo_is_judged_against_the_present_settings(site):
    site("topic create @ --partitions 1 --config cleanup.policy=compact")
    site("config set --topic @ retention.ms=-1")
    plan_id = site._operator.plan_id
    site("config set --topic @ cleanup.policy=delete")
    site(f"audit undo {plan_id}", code=5)
    site(f"audit undo {plan_id} -y")
    assert '"state": "undone"' in site(f"audit show {plan_id} -o json").out


@pytest.mark.parametrize("grant", ["--principal User:other", "--principal User:ANONYMOUS"], ids=["hidden", "unread"])
def test_a_default_counts_as_reaching_a_topic_whose_settings_are_hidden(site, grant):
    site("topic create @ --partitions 1")
    site(f"acl grant {FIRST_ACL} {grant} --topic @ --operation describe -y")
    [hidden] = [entry for entry in site.plan(LOWER_DEFAULT)["consequences"] if entry["kind"] == "hidden-topics"]
    assert (hidden["severity"], site.name in hidden["fields"]["topics"]) == ("warning", True)
    site.rules(topics="@", against="deletion")
    site(f"{LOWER_DEFAULT} --dry-run", code=5)
    assert site.risks("config set --broker-defaults log.retention.ms=20d") == ["safe"]


@pytest.mark.parametrize(
    ("config", "code"), [("cleanup.policy=compact", 0), ("retention.ms=9d", 0), ("segment.ms=1d", 5)]
)
def test_a_lower_default_breaks_a_protection_only_if_the_topic_loses_records(site, config, code):
    site(f"topic create @ --partitions 1 --config {config}")
    site.rules(topics="@", against="deletion")
    site(f"{LOWER_DEFAULT} --dry-run", code)


def test_a_protected_group_that_the_user_may_not_describe_only_causes_a_warning(site):
    site("topic create @ --partitions 1")
    site("group reset @ --topic @ --to-earliest -y")
    site.rules(groups="@")
    site("topic delete @ --dry-run", code=5)
    site(f"acl grant {FIRST_ACL} --principal User:other --group @ --operation read -y")
    assert "cannot be checked" in site("topic delete @ --dry-run").err
    site(f"audit undo last {LAST_ACL} -y")


def test_a_saved_deletion_is_undone_whole(site):
    site("topic create @ --partitions 1 --config retention.ms=1d")
    site("record produce @ --allow copies-expire --timestamp 2020-01-01T00:00Z", stdin=b"a\n")
    assert "destructive, can be undone\n" in site("topic delete @ --dry-run").out
    site("topic delete @ -y")
    plan_id = site._operator.plan_id
    site("audit undo last -y")
    assert '"state": "undone"' in site(f"audit show {plan_id} -o json").out


def test_an_undo_that_leaves_partitions_is_partial(site):
    site("topic create @ @b --partitions 1")
    topics = [{"name": "@", "partitions": 2}, {"name": "@b", "configs": {"segment.ms": "1d"}}]
    site(f"state apply {site.file('state.yaml', {'owner': 'a', 'topics': topics})} -y")
    plan_id = site._operator.plan_id
    site("audit undo last -y")
    assert '"state": "partly undone"' in site(f"audit show {plan_id} -o json").out


def test_a_new_password_for_one_mechanism_warns_of_the_lock_out(site):
    site("user create @ --password env:PASSWORD --mechanism SCRAM-SHA-256")
    line = "user alter @ --password env:PASSWORD --mechanism SCRAM-SHA-512"
    assert "fail when" not in site(line).err
    assert "fail when" in site(line, code=5).err


def test_a_playbook_foresees_the_default_partition_count(site):
    steps = [
        {"change": "topic create", "with": {"topics": ["@"]}},
        {"change": "topic alter", "with": {"topic": "@", "partitions": 8}},
    ]
    book = site.file("grow.yaml", {"name": "grow", "description": "Grow.", "steps": steps})
    assert "add 2 partitions" in site(f"playbook plan {book}").out
    assert site.name not in AdminClient({"bootstrap.servers": site.address}).list_topics(timeout=30).topics
