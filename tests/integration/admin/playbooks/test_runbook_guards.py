"""The bundled playbooks neither open a resource, nor leave a moved group without access."""

import re
import shlex

import pytest
from support.allowances import LAST_ACL
from support.untidy.access import acls_of, can_write
from support.untidy.contents import untidy_cluster


@pytest.fixture(scope="module", params=["true", "false"], ids=["allow everyone", "deny everyone"])
def cluster(request, tmp_path_factory):
    settings = {"allow.everyone.if.no.acl.found": request.param}
    with untidy_cluster("logctl", tmp_path_factory.mktemp("guards"), nodes=1, filled=False, settings=settings) as one:
        one.allows_everyone = request.param == "true"
        yield one


def follow_hints(cluster, refusal):
    """Run the grants that a refusal prints, and return them."""
    commands = list(dict.fromkeys(re.findall("`logctl (acl grant .*?)`", " ".join(refusal.err.split()))))
    for command in commands:
        cluster.run(*shlex.split(command), "-y")
    cluster.settle()
    return commands


def test_offboarding_opens_nothing(cluster):
    cluster.create_topic("payroll", [(1,)])
    cluster.run("acl", "revoke", "--principal", "User:shop", "-y", LAST_ACL)
    cluster.add_user("leaver", "write topic payroll", "read group pay-*", "read topic shared")
    cluster.add_user("stranger", "read topic sha*")
    if cluster.allows_everyone:
        acls = acls_of(cluster)
        refusal = cluster.play("offboard-service", "--approve", user="leaver", code=1)
        assert acls_of(cluster) == acls
        assert len(follow_hints(cluster, refusal)) == 2
    cluster.play("offboard-service", "--approve", user="leaver")
    cluster.settle()
    assert not can_write(cluster, "stranger", "payroll")


def test_the_missing_rights_of_a_moved_group_are_named_before_any_change(cluster):
    cluster.create_topic("old", [(1,)])
    cluster.run("acl", "revoke", "--principal", "User:shop", "-y", LAST_ACL)
    cluster.add_user("reader", "read topic old", "read group movers")
    cluster.add_user("bystander", "read topic old", "read group others", "describe topic new")
    cluster.add_user("prepared", "read topic old", "read topic ne*", "read group mov*")
    cluster.commit("movers", "old", {0: 0})
    move = {"group": "movers", "old": "old", "new": "new"}
    refusal = cluster.play("move-group-to-topic", "--approve", **move, code=1)
    assert ("new" in cluster.metadata().topics, cluster.committed("movers")) == (False, {("old", 0): 0})
    assert follow_hints(cluster, refusal) == [
        "acl grant --principal 'User:reader' --host '*' --operation read --topic new -C untidy"
    ]
    cluster.play("move-group-to-topic", "--approve", **move)
    assert cluster.committed("movers") == {("new", 0): 0}


def test_an_operator_who_may_not_list_acls_can_move_a_group(cluster):
    cluster.create_topic("own-old", [(1,)])
    cluster.add_acls("admin", "all broker kafka-cluster")  # a cluster without ACLs may be open to everyone
    cluster.add_user("owner", "all topic own-*", "all group own-*")
    cluster.commit("own-group", "own-old", {0: 0})
    login = "-X", "sasl.username=owner", "-X", "sasl.password=env:OWN"
    move = {"group": "own-group", "old": "own-old", "new": "own-new", "skip_unread": "true"}
    done = cluster.play("move-group-to-topic", "--approve", *login, **move, env={"OWN": cluster.password})
    assert "you may not list ACLs" in done.out
    assert cluster.committed("own-group") == {("own-new", 0): 0}


def test_a_lock_out_says_that_clients_need_no_login(tmp_path):
    settings = {"super.users": "User:admin;User:__logctl_node;User:ANONYMOUS"}
    with untidy_cluster("logctl", tmp_path, nodes=1, filled=False, settings=settings) as cluster:
        cluster.add_user("leaked")
        assert "node secure require" in " ".join(cluster.play("lock-out-credential", user="leaked").out.split())
