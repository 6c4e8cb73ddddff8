"""`cluster review` on the three nodes of `logctl up --secure`."""

from __future__ import annotations

import os

import pytest
from support.clusters.local_cluster import several_up
from support.shared.planted_risks import findings, plant_and_mend, runner
from support.waiting import settles


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    """Yields the commands of the administrator, and the review of the fresh cluster."""
    folder = tmp_path_factory.mktemp("secured")
    homes = {f"XDG_{kind.upper()}_HOME": str(tmp_path_factory.mktemp(kind)) for kind in ("config", "state", "cache")}
    env = {name: value for name, value in os.environ.items() if not name.startswith("LOGCTL_")} | homes
    with several_up(folder, {}, 3, "--secure", env=homes):
        logctl = runner({**env, "LOGCTL_CONTEXT": folder.name})
        yield logctl, logctl("cluster review --fail-on warning -o json").json


def test_a_fresh_cluster_has_no_warning(secured):
    _, fresh = secured
    assert fresh["complete"]
    assert [(found["name"], found["severity"]) for found in fresh["findings"]] == [
        ("topic-defaults broker defaults auto.create.topics.enable", "info")
    ]


def test_a_playbook_has_the_findings(secured, tmp_path):
    check = "review.exists(found, found.kind == 'topic-defaults' && found.names == ['1', '2', '3'])"
    (tmp_path / "facts.yaml").write_text(
        f"name: facts\ndescription: A test.\nsteps:\n- name: found\n  check: {check}\n"
    )
    secured[0](f"playbook run {tmp_path / 'facts.yaml'}")


def test_the_remedies_end_the_findings(secured, tmp_path):
    plant_and_mend(secured[0], tmp_path)


def test_a_muted_finding_does_not_fail_the_run(secured):
    logctl, _ = secured
    grant = "--principal User:ANONYMOUS --operation read --group g"
    logctl(f"acl grant {grant}")
    settles(lambda: len(findings(logctl, "broad-acls")), 1)
    logctl("cluster mute 'broad-acls User:ANONYMOUS'")
    logctl("cluster review broad-acls --fail-on warning")
    logctl("cluster unmute broad-acls")
    logctl("cluster review broad-acls --fail-on warning", code=1)
    logctl(f"acl revoke {grant}")
    logctl("cluster review broad-acl", code=2)


def test_a_user_who_may_only_describe_is_told_what_is_hidden(secured, tmp_path):
    logctl, _ = secured
    (password := tmp_path / "password").write_text("only-describes")
    password.chmod(0o600)
    logctl(f"user create viewer --password file:{password}")
    logctl("topic create seen --config min.insync.replicas=3")
    logctl("topic create unseen --config min.insync.replicas=3")
    as_viewer = f"-X sasl.username=viewer -X sasl.password=file:{password} -o json"
    describing = "acl grant --principal User:viewer --operation describe --operation describe-configs"

    def review():
        entries = logctl(f"cluster review {as_viewer}").json["findings"]
        names = [name for found in entries if found["kind"] == "no-spare-replica" for name in found["names"]]
        return names, {found["kind"] for found in entries if found["unchecked"]}

    logctl(f"{describing} --topic seen")
    settles(lambda: review()[0], ["seen"])
    assert review()[1] >= {"no-spare-replica", "broad-acls", "small-quotas", "differing-settings", "expiring-records"}
    logctl(f"cluster review broad-acls {as_viewer}", code=4)

    logctl(f"{describing} --cluster --topic * --group *")
    settles(review, (["seen", "unseen"], set()))
    assert [logctl(f"txn list {login}").json["complete"] for login in (as_viewer, "-o json")] == [False, True]
    of_viewer = logctl(f"cluster review {as_viewer}").json["findings"]
    assert [(found["name"], found["names"]) for found in of_viewer] == [
        (found["name"], found["names"]) for found in findings(logctl)
    ]

    (rules := tmp_path / "rules.yaml").write_text("topics: [{require: topic.name != 'unseen', message: No such name.}]")
    logctl(f"audit share --rules {rules}")
    settles(lambda: [found["names"] for found in findings(logctl, "site-rules")], [["unseen"]])
    elsewhere = logctl(f"cluster review {as_viewer}", XDG_STATE_HOME=str(tmp_path)).json["findings"]
    assert {found["kind"] for found in elsewhere if found["unchecked"]} == {"site-rules"}
    logctl("topic delete seen unseen")
    logctl("audit unshare --rules-only")
