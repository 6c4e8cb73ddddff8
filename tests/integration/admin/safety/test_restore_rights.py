"""Restores by a user who may create and write a topic, but may change neither its settings nor ACLs."""

import re
import shlex
from unittest.mock import patch

import pytest
from support.allowances import FIRST_ACL, LAST_ACL
from support.clusters.scram_node import scram_node
from support.command_runner import run_command

from logctl.services.backup.admin import restore_run

LOGIN = "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-256", "sasl.username=ann", "sasl.password=env:P"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with scram_node(tmp_path_factory.mktemp("node"), {"super.users": "User:ANONYMOUS"}) as node:
        rights = " ".join(f"--operation {name}" for name in ("create", "delete", "read", "write", "describe-configs"))
        for line in (
            "user create ann --password env:P",
            f"acl grant {FIRST_ACL} --principal User:ann --topic * {rights}",
            f"acl grant {FIRST_ACL} --principal User:bob --cluster --operation describe",
        ):
            done = node.logctl(*line.split(), "-y", P="plum")
            assert not done.code, done.err
        yield node


@pytest.fixture
def ann(node, tmp_path, monkeypatch):
    def run(line, code=0):
        done = run_command(*line.split(), env=variables, stdin=b"record\n")
        assert done.code == code, done.err
        return done

    monkeypatch.setattr("logctl.admin.restoring.guard._WATCH_S", 0.001)
    variables = {"HOME": str(tmp_path), "P": "plum"}
    (tmp_path / "store").mkdir()
    run(f"context add ann -b {node.login_address} -X {' -X '.join(LOGIN)} --backup-store {tmp_path}/store")
    variables["LOGCTL_CONTEXT"] = "ann"
    return run


def lose(ann, name, setting):
    ann(f"topic create {name} --config {setting}")
    ann(f"record produce {name}")
    return ann(f"topic delete {name} -y")


def test_a_margin_that_could_not_be_taken_back_is_left_out(ann):
    lose(ann, "brief", "retention.ms=1h")
    assert "you need describe on the cluster to keep them out" in ann("audit undo last -y").err
    assert ann("topic describe brief -o json").json["topics"][0]["configs"] == {"retention.ms": "3600000"}


def test_a_needed_setting_that_could_not_be_taken_back_is_refused_in_the_preview(ann):
    options = "--topic stamped --config message.timestamp.type=CreateTime"
    deletion = lose(ann, "stamped", "message.timestamp.type=LogAppendTime")
    assert options in ann("audit undo last --dry-run", 8).err
    assert "you could not undo" in deletion.err
    ann(f"backup restore {options} -y")


def test_a_replacement_that_could_not_seal_the_topic_is_refused_in_the_preview(ann):
    lose(ann, "used", "retention.ms=7d")
    ann("topic create used")
    ann("record produce used")
    assert "--replace needs alter-configs" in ann("backup restore --topic used --replace --dry-run", 8).err


@pytest.mark.parametrize("sees_acls", [False, True])
def test_a_restore_does_not_end_while_temporary_acls_stay(node, ann, sees_acls):
    def administer(line):
        done = node.logctl(*shlex.split(line), "-y")
        assert not done.code, done.err

    name = f"denied-{sees_acls}"
    lose(ann, name, "retention.ms=7d")
    with patch.object(restore_run, "move_groups", side_effect=KeyboardInterrupt):
        ann(f"backup restore --topic {name} -y", 130)
    denials = (
        f"--deny-principal User:ann --deny-principal User:logctl-restore/User:ann --topic {name} --operation write"
    )
    administer(f"acl grant {FIRST_ACL} {denials}")
    sight = "--principal User:ann --cluster --operation describe"
    if sees_acls:
        administer(f"acl grant {FIRST_ACL} {sight}")
    try:
        assert "temporary ACLs" in ann("audit resume last -y", 4).err
        for options in "-y", "--give-up --dry-run", "--give-up -y":
            refusal = ann(f"backup restore --topic {name} {options}", 8).err
    finally:
        if sees_acls:
            administer(f"acl revoke {LAST_ACL} {sight}")
    administer(re.findall("`logctl (acl revoke [^`]+) -C ann", refusal)[0] if sees_acls else f"acl revoke {denials}")
    ann(f"backup restore --topic {name} --give-up -y")
    ann(f"record produce {name}")


@pytest.mark.parametrize("option", ["", "--replace"])
def test_a_restore_without_the_right_to_write_changes_nothing(node, ann, option):
    name = f"mute{len(option)}"
    lose(ann, name, "retention.ms=7d")
    if option:
        ann(f"topic create {name}")
        ann(f"record produce {name}")
    node.logctl(*f"acl grant {FIRST_ACL} --deny-principal User:ann --topic {name} --operation write -y".split())
    assert f"needs Write on topic {name}" in ann(f"backup restore --topic {name} {option} -y", 8).err
    assert (name in ann("topic list").out) == bool(option)
    if option:
        assert ann(f"record consume {name}").out == "record\n"


def test_a_point_keeps_the_offsets_of_a_group_that_its_user_cannot_see(node, ann, tmp_path):
    def admin(line):
        done = node.logctl(*line.split(), LOGCTL_BACKUP_STORE=str(tmp_path / "store"))
        assert not done.code, done.err
        return done

    ann("topic create shared")
    ann("record produce shared")
    admin("group reset others --topic shared --to-latest -y")
    admin(f"acl grant {FIRST_ACL} --principal User:bob --group others --operation read -y")
    admin("backup create --topic shared")
    assert "whose earlier offsets are kept" in ann("backup create --topic shared").err
    assert "set the offsets of group others" in admin("backup restore --topic shared --as seen --dry-run").out


def test_a_rule_judges_a_restore_into_an_existing_topic_by_what_the_topic_inherits(node, ann, tmp_path):
    lose(ann, "ruled", "retention.ms=1d")
    ann("topic create ruled --config retention.ms=1d")
    (rules := tmp_path / "rules.yaml").write_text("topics: [{require: topic.cleanup_policy == 'delete', message: No.}]")
    ann(f"context set ann --rules {rules}")
    assert "restored 1 record" in ann("backup restore --topic ruled -y").err
