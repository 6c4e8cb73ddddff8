"""The ACLs that `state apply --delete` spares on a shared cluster, with librdkafka as the witness."""

import json

import pytest
from confluent_kafka import admin
from support.clusters.node import running_node
from support.team import Operator, share

from logctl.engine.config.authorizer_settings import STANDARD

SETTINGS = {"offsets.topic.num.partitions": "1", "authorizer.class.name": STANDARD, "super.users": "User:ANONYMOUS"}


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node"), SETTINGS) as node:
        share(Operator(node.address, tmp_path_factory.mktemp("home")))
        yield node.address


class Site:
    """The ACLs of one test's principal. Each selection of owners is applied on a machine of its own."""

    def __init__(self, address, folder):
        self.folder, self.principal, self.operator = folder, f"User:{folder.name}", Operator(address, folder / "home")

    def write(self, owner, scope, *entries):
        scopes = {"acls": [{"principal": self.principal, "resource_name": name} for name in scope]} if scope else {}
        acls = [{"principal": self.principal, **entry} for entry in entries]
        (self.folder / f"{owner}.yaml").write_text(
            json.dumps({"owner": f"{self.folder.name}-{owner}", "scope": scopes, "acls": acls})
        )

    def apply(self, owners, *options):
        job = Operator(self.operator.bootstrap, self.folder / owners)
        return job(
            "state", "apply", *(self.folder / f"{name}.yaml" for name in owners.split()), "--delete", "-y", *options
        )

    def resources(self):
        client = admin.AdminClient({"bootstrap.servers": self.operator.bootstrap})
        wanted = admin.AclBindingFilter("any", None, "any", self.principal, None, "any", "any")
        return {acl.name for acl in client.describe_acls(wanted).result(30)}


@pytest.fixture
def site(address, tmp_path):
    return Site(address, tmp_path)


def consumer(topic):
    return {"preset": "consumer", "topic": topic, "group": "ledger"}


@pytest.mark.parametrize("applies", [["orders refunds"], ["orders", "refunds"], ["refunds", "orders"]])
def test_a_shared_acl_stays_until_its_last_owner_removes_it(site, applies):
    for owner in ("orders", "refunds"):
        site.write(owner, [owner, "ledger"], consumer(owner))
    for owners in applies:
        site.apply(owners)
    for owner in ("orders", "refunds"):
        assert '"applied"' not in site.apply(owner, "--dry-run", "-o", "json").out
        site.write(owner, [owner, "ledger"])
    assert "-refunds declare" in site.apply("orders").err
    assert site.resources() == {"refunds", "ledger"}
    site.apply("refunds", "--on-drift", "refuse")
    assert site.resources() == set()


def test_delete_never_revokes_the_acls_of_another_owner(site):
    site.write("orders", [], consumer("orders"))
    site.write("platform", ["*"])
    site.apply("orders")
    assert site.apply("platform", "--on-drift", "revert").err.count("--delete keeps ACL") == 3
    assert site.resources() == {"orders", "ledger"}


def test_delete_spares_the_acls_of_the_team_unless_the_scope_names_their_resource(site):
    export = "state", "export", "--principal", site.principal, "--fold-acls", "--owner", f"{site.folder.name}-exported"
    earlier = site.operator(*export).out
    site.operator("acl", "preset", "team", "--principal", site.principal, "-y")
    granted, later = site.resources(), site.operator(*export).out
    assert "preset: team" in later
    site.operator("acl", "preset", "consumer", "--principal", site.principal, "--topic", "_logctl_other", "-y")
    for text, warns in ((earlier, False), (later, False), (earlier, True)):
        (site.folder / "exported.yaml").write_text(text)
        assert ("--prune removes" in site.apply("exported", "--on-drift", "revert").err) == warns
        assert site.resources() == granted
    site.write("exported", ["*", "_logctl_journal"])
    site.apply("exported")
    assert site.resources() == granted - {"_logctl_journal"}
