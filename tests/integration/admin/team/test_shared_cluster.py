"""A job, an administrator and the owner of a prefix share one cluster, one repository and one backup store."""

import json
import re
import shlex

import pytest
from integration.admin.team.test_prefix_owner import Site, new_node
from support.fakes.state_site import write
from support.ports import free_port
from support.repository_story import Repository
from support.team import Operator

from logctl.admin.configs.closing_marker import marked

DAYS_90, DAYS_400 = ({"retention.ms": str(days * 86_400_000)} for days in (90, 400))


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder, login_address = tmp_path_factory.mktemp("site"), f"127.0.0.1:{free_port()}"
    with new_node("logctl", tmp_path_factory.mktemp("node"), login_address) as node:
        site = Site(node, folder)
        site.admin("user create shop --password env:PASSWORD")
        site.admin("acl grant --principal User:shop --operation all --topic shop. --group shop. --pattern prefixed -y")
        site.owner(
            f"context add shop -b {login_address} -X security.protocol=SASL_PLAINTEXT "
            "-X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=shop -X sasl.password=env:PASSWORD"
        )
        site.admin("audit share -y")
        yield site


def text(result):
    return " ".join((result.out + result.err).split())


def test_the_job_keeps_a_hotfix_from_a_working_copy_and_names_the_author(site, tmp_path):
    repository, job = Repository(tmp_path / "repo"), Operator(site.address, tmp_path / "job")
    repository.commit(topics={"a": DAYS_90}, readers=["web"])
    line = f"state apply {repository.checkout('shallow')}/kafka --prune -y"
    job(*line.split())
    edited = write(repository.checkout() / "kafka/state.yaml", "shop", {"a": DAYS_400}, ["web"]).parent
    site.admin(f"state plan {edited} --prune")
    assert {"--hotfix", "--take-over"} <= {*text(site.admin(f"state apply {edited} --prune -y", code=5)).split()}
    site.admin(f"state apply {edited} --prune --hotfix -y")
    site.admin("acl revoke --principal User:web --operation read --topic t --allow opened-to-everyone,access-open -y")
    for _ in range(2):
        shown = text(job(*line.split(), "--on-drift", "keep"))
        assert len(re.findall(r"drift is kept: .*? by \S+ at \S+, in change", shown)) == 2, shown
        assert "only by drift" in shown
    assert "gives back withdrawn access" in text(job(*line.split(), code=5))


@pytest.mark.parametrize("selection", ["", "--topic shop.*"])
def test_the_backup_of_a_prefix_owner_proves_only_deletions_in_the_prefix(site, tmp_path, selection):
    site.admin("topic create shop.kept shop.gone ship --if-not-exists")
    site.admin(f"backup create --store {tmp_path} --topic shop.* --topic ship")
    site.admin("topic delete shop.gone -y")
    for _ in range(2):
        site.owner(f"backup create -C shop --store {tmp_path} {selection}", code=0 if selection else 4)
    site.admin("topic delete ship shop.kept -y")
    shown = text(site.admin(f"backup restore --store {tmp_path} -y"))
    assert "did not exist at the time: shop.gone" in shown
    assert {"ship", "shop.kept"} <= set(site.admin("topic list").out.split())


def test_a_restore_names_the_declared_settings_and_is_the_author_of_the_drift(site, tmp_path):
    file, store = tmp_path / "bills.yaml", tmp_path / "store"
    store.mkdir()
    site.admin(f"state apply {write(file, 'bills', {'bills': DAYS_90})} -y")
    site.admin(f"backup create --store {store} --topic bills")
    site.admin(f"state apply {write(file, 'bills', {'bills': DAYS_400 | {'segment.ms': '3600000'}})} -y")
    site.admin("topic delete bills -y")
    site.admin("topic create bills")
    shown = text(site.admin(f"backup restore --store {store} --topic bills --replace --dry-run"))
    assert "topic bills gets the settings retention.ms=" in shown
    site.admin("topic delete bills -y")
    shown = text(site.admin(f"backup restore --store {store} --topic bills -y"))
    assert "the state file of owner bills declares retention.ms=" in shown
    assert "--revert-drift topic/bills" in shown
    assert text(site.admin(f"state apply {file} --on-drift keep -y")).count(", in change ") == 2
    site.admin(f"state apply {file} --on-drift keep --revert-drift topic/bills -y")
    assert "already matches" in text(site.admin(f"state plan {file}"))


def test_the_job_fails_while_a_declared_topic_is_closed_for_its_deletion(site, tmp_path):
    file = write(tmp_path / "closed.yaml", "closed", ["closed"])
    site.admin(f"state apply {file} -y")
    [(name, value)] = marked({}, "deletion").items()
    site.admin(f"config set --topic closed {name}={value} -y")
    [command] = re.findall(r"`logctl (.*?)`", text(site.admin(f"state apply {file} --on-drift keep -y", code=1)))
    site.admin(f"{command} -y")
    site.admin(f"state apply {file} --on-drift keep -y")
    site.admin("record produce closed", stdin=b"a\n")


def test_a_denied_plan_names_all_missing_rights(site, tmp_path):
    site.admin("topic create read.only")
    site.admin("acl grant --principal User:shop --operation read --topic read.only -y")
    quotas = [{"user": "web", "limits": {"producer_byte_rate": 1024}}]
    file = write(tmp_path / "all.yaml", "all", {"read.only": DAYS_90, "shop.new": {}}, ["web"], quotas=quotas)
    commands = re.findall(r"`logctl (acl grant .*?) -C shop", text(site.owner(f"state plan {file} -C shop", code=8)))
    assert len(commands) == 4
    for command in commands:
        site.admin(f"{command} -y")
    site.owner(f"state plan {file} -C shop")


def test_added_partitions_can_only_be_adopted(site, tmp_path):
    file = tmp_path / "grown.yaml"
    file.write_text(json.dumps({"owner": "grown", "topics": [{"name": "grown", "partitions": 1}]}))
    site.admin(f"state apply {file} -y")
    site.admin("topic alter grown --partitions 2 -y")
    shown = text(site.admin(f"state apply {file} --on-drift keep -y"))
    assert "write `partitions: 2`" in shown
    assert "--revert-drift" not in shown


def test_rules_that_are_restored_on_another_cluster_are_said_to_be_inactive(tmp_path):
    rules, store = tmp_path / "rules.yaml", tmp_path / "store"
    rules.write_text("protected: [{topics: [orders], message: keep}]")
    store.mkdir()
    restore = f"backup restore --store {store} --topic _logctl_rules -y"
    lines = {"old": [f"audit share --rules {rules} -y", f"backup create --store {store} --topic _logctl_rules"]}
    for name, commands in {**lines, "new": [restore]}.items():
        (tmp_path / name).mkdir()
        with new_node("logctl", tmp_path / name, f"127.0.0.1:{free_port()}") as node:
            results = [Operator(node.address, tmp_path / "home")(*shlex.split(line)) for line in commands]
    assert "`logctl audit share --rules FILE" in text(results[-1])
