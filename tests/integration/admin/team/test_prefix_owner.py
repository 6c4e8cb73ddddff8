"""A user who has all rights on the prefix `shop.`, and no other right, before and after joining a team."""

import json
import re
import shlex
from contextlib import closing

import pytest
from confluent_kafka import Consumer, TopicPartition
from support.clusters.apache import new_apache_node
from support.clusters.metadata_barrier import MetadataBarrier
from support.clusters.node import Node
from support.clusters.two_engines import SMALL
from support.ports import free_port
from support.team import Operator

from logctl.admin.compaction import cleaner_settings

SETTINGS = SMALL | {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "log.cleaner.backoff.ms": "100",
}
APACHE_LOGIN = {
    "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
    "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config": (
        "org.apache.kafka.common.security.scram.ScramLoginModule required;"
    ),
}
ALLOWED = (
    "topic list", "topic list *", "topic describe", "topic list --topics-with-overrides",
    "partition list", "record offsets", "record consume * --from-beginning --max-messages 1", "compact status",
    "compact status *", "compact restore --dry-run", "config list --topics-matching *", "group list", "group lag",
    "group describe shop.billing", "tier status", "txn list", "txn producers *",
    "cluster health", "backup create --dry-run", "backup create",
    "config set --topics-matching * segment.ms=1d --dry-run", "topic delete --matching * --dry-run",
    "topic alter --matching * --partitions 5 --start-groups empty --dry-run",
    "topic trim --matching *s --to-latest --dry-run",
    "compact trigger --matching * --dry-run", "group reset --all-groups --all-topics --to-latest --dry-run",
    "topic create shop.new --dry-run", "topic clone shop.orders shop.copy --dry-run", "topic history shop.orders",
    "group history shop.billing", "txn find-hanging --broker-id 1",
)  # fmt: skip
LIMITED = (
    "topic size", "topic list --idle 1d --for 1ms", "group list --idle 1d", "logdir list", "logdir describe",
    "node list", "acl list", "quota list", "user list", "reassign list", "reassign throttle show", "state export",
    "stream list", "cluster clients", "cluster quorum", "group lag other", "group history other", "topic history other",
    "group reset other --topic shop.orders --to-latest -y", "group reset shop.billing --topic other --to-latest -y",
    "quota set --user shop producer_byte_rate=1MiB -y", "compact trigger other -y", "compact status other",
    "acl grant --principal User:app --operation read --topic shop.orders -y", "partition elect --preferred --dry-run",
    "topic describe --usage", "cluster info", "state export --kind topics", "token list",
)  # fmt: skip


def new_node(engine, folder, login_address):
    node = new_apache_node(folder) if engine == "apache" else Node(folder, free_port(), {})
    listeners = f"PLAINTEXT://{node.address},SASL_PLAINTEXT://{login_address}"
    node.settings = {**node.settings, **SETTINGS, "listeners": listeners, "advertised.listeners": listeners}
    if engine == "apache":
        node.settings |= APACHE_LOGIN | {"listeners": f"{listeners},CONTROLLER://127.0.0.1:{node.controller_port}"}
    return node


class Site:
    def __init__(self, node, folder):
        self.address = node.address
        self._barrier = MetadataBarrier([node.port])
        self._admin, self._owner = Operator(node.address, folder / "admin"), Operator("", folder / "owner")
        self._admin.env["PASSWORD"] = self._owner.env["PASSWORD"] = "oranges"
        self.store = folder / "store"
        self.store.mkdir()

    def admin(self, line, **options):
        result = self._admin(*shlex.split(line), **options)
        self._barrier.wait()
        return result

    def owner(self, line, code=0):
        return self._owner(*shlex.split(line), code=code)

    def results(self):
        return {line: self.owner(f"{line} -C shop", code=None) for line in (*ALLOWED, *LIMITED)}


@pytest.fixture(scope="module", params=["logctl", pytest.param("apache", marks=pytest.mark.java)])
def site(request, tmp_path_factory):
    folder, login_address = tmp_path_factory.mktemp("site"), f"127.0.0.1:{free_port()}"
    with new_node(request.param, tmp_path_factory.mktemp("node"), login_address) as node:
        site = Site(node, folder)
        site.admin("topic create shop.orders other")
        site.admin("topic create shop.prices --config cleanup.policy=compact")
        # A history and health add notes once the records are no longer new, and older than the patience.
        site.admin("record produce shop.orders --timestamp 10m", stdin=b"a\nb\n")
        site.admin("group reset shop.billing other --topic shop.orders --to-earliest -y")
        site.admin("user create shop --password env:PASSWORD")
        site.admin("acl grant --principal User:shop --operation all --topic shop. --group shop. --pattern prefixed -y")
        site.owner(
            f"context add shop -b {login_address} --backup-store {site.store} -X security.protocol=SASL_PLAINTEXT "
            "-X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=shop -X sasl.password=env:PASSWORD"
        )
        site.owner("backup create -C shop")
        site.before = site.results()
        site.admin("audit share -y")
        site.admin("acl preset team --principal User:shop -y")
        site.after = site.results()
        yield site


def named_topics(result):
    """Return the topics in a command's output, except in the remarks that a pattern skips an internal topic."""
    text = re.sub(r"\S+ is an internal topic and is skipped", "", result.out + result.err)
    return set(re.findall(r"_logctl_[a-z]+|shop\.[a-z]+", text))


def test_joining_a_team_changes_no_exit_code_and_no_selection(site):
    before, after = (
        {line: (result.code, named_topics(result)) for line, result in results.items()}
        for results in (site.before, site.after)
    )
    assert after == before
    assert "shop.billing" in before["cluster health"][1]
    assert {line: site.after[line].err for line in ALLOWED if site.after[line].code} == {}


def test_no_denial_is_reported_as_a_timeout_or_as_an_absence(site):
    for line, result in site.after.items():
        assert not re.search("--timeout|in time|does not exist|no controller", result.out + result.err), line
        assert " other" not in line or "AUTHORIZATION_FAILED" in result.err, line
    assert site.after["user list"].code == 8


def test_the_teams_topics_can_still_be_named(site, tmp_path):
    assert "_logctl_journal" in site.owner("topic list _logctl* -C shop").out
    assert "_logctl_journal" in site.admin("topic list").out
    site.admin("topic delete _logctl_journal --internal --dry-run")
    site.admin(f"backup create --store {tmp_path} --topic _logctl_journal")
    assert "_logctl_journal" in site.admin(f"backup create --store {tmp_path} --dry-run").out


def test_the_owners_point_does_not_take_the_teams_topics_for_deleted(site, tmp_path):
    site.admin(f"backup create --store {tmp_path}")
    site.owner(f"backup create -C shop --store {tmp_path}", code=4)  # the first point names topics that are hidden
    plan = site.admin(f"backup restore --store {tmp_path} --exclude [a-z]* --dry-run", code=None)
    assert "hold the state of services: _logctl_journal" in " ".join((plan.out + plan.err).split())


def test_the_owner_may_restore_a_copy_without_allowing_harm(site):
    site.owner("backup restore -C shop --topic shop.orders --as shop.saved --dry-run")


def test_the_owner_compacts_a_topic_without_a_right_on_the_cluster(site, monkeypatch):
    monkeypatch.setattr(cleaner_settings, "_DEFAULT_BACKOFF_MS", 100)
    assert "triggered the compaction" in site.owner("compact trigger shop.prices -y -C shop").err


def test_the_health_of_a_user_who_may_list_but_not_describe_groups_names_the_right(site):
    site.admin("acl grant --principal User:shop --operation describe --cluster -y")
    shown = site.owner("cluster health -C shop").out
    backup = site.owner("backup create -C shop", code=None)
    site.admin("audit undo last -y")
    assert (backup.code, "may not describe group other" in backup.err) == (0, True)
    assert "GROUP_AUTHORIZATION_FAILED" in shown
    assert "--timeout" not in shown


def test_the_metadata_of_a_commit_stays_with_the_author_and_a_colleagues_undo_says_so(site):
    place = "shop.orders", 0
    with closing(Consumer({"bootstrap.servers": site.address, "group.id": "shop.audit"})) as consumer:
        consumer.commit(offsets=[TopicPartition(*place, 1, "customer-17", 0)], asynchronous=False)
        site.admin("group reset shop.audit --all-topics --to-latest -y")
        site.admin("audit undo last -y")
        [commit] = consumer.committed([TopicPartition(*place)], 30)
    assert (commit.offset, commit.metadata, commit.leader_epoch) == (1, "customer-17", 0)
    for line in "group clone-offsets shop.audit shop.copy", "audit undo last", "group delete shop.audit":
        plan_id = json.loads(site.admin(f"{line} -y -o json").out)["id"]
    undo = site.owner(f"audit undo {plan_id} -y -C shop")
    assert "without their metadata" in undo.out + undo.err
    published = site.admin("record consume _logctl_journal _logctl_state --from-beginning").out
    assert ("shop.audit" in published, "customer-17" in published) == (True, False)
