"""logctl audit on every cluster: undone changes are gone for other clients too, and their changes are kept."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

from kafka.admin._configs import ConfigResource
from support.allowances import FIRST_ACL
from support.clusters.engine_matrix import ONE_NODE, ReferenceClients
from support.command_runner import CommandResult

Logctl = Callable[..., CommandResult]
Fresh = Callable[[str], str]


@ONE_NODE
def test_changes_are_listed_taken_back_and_gone_for_others_too(
    logctl: Logctl, fresh: Fresh, reference: ReferenceClients, home: Path
) -> None:
    name = fresh("undone")
    made = logctl("topic", "create", name, "--config", "retention.ms=1000", "-o", "json").json
    logctl("config", "set", "--topic", name, "retention.ms=2000", "segment.ms=70000")
    logctl("audit", "undo", "last", "-y")
    assert own_settings(reference, name) == {"retention.ms": "1000"}
    document = logctl("audit", "show", made["id"], "-o", "json").json
    assert document["plans"][0]["cluster_id"] == made["cluster_id"]
    assert logctl("audit", "undo", made["id"], code=5).err.endswith("hint: add -y to confirm\n")
    logctl("audit", "undo", made["id"], "-y")
    assert name not in reference.admin.list_topics()
    states = [plan["state"] for plan in logctl("audit", "list", "-o", "json").json["plans"]]
    assert states == ["undone", "undone", "done", "done"]


@ONE_NODE
def test_what_somebody_else_changed_since_is_not_overwritten(
    logctl: Logctl, fresh: Fresh, reference: ReferenceClients, home: Path
) -> None:
    name = fresh("moved")
    logctl("topic", "create", name)
    plan = home / "plan.json"
    plan.write_text(logctl("config", "set", "--topic", name, "segment.ms=70000", "--dry-run", "-o", "json").out)
    logctl("config", "set", "--plan", str(plan))
    assert "nothing to do" in logctl("config", "set", "--plan", str(plan)).err
    change = ConfigResource("topic", name, {"segment.ms": ("SET", "80000")})
    reference.admin.alter_configs([change], raise_on_unknown=False)
    for words in (("audit", "undo", "last"), ("audit", "resume", "last"), ("config", "set", "--plan", str(plan))):
        stale = logctl(*words, code=9)
        assert "is now 80000" in stale.err
    assert own_settings(reference, name) == {"segment.ms": "80000"}
    assert json.loads(plan.read_text())["cluster_id"] == logctl("topic", "list", "-o", "json").json["cluster_id"]


def own_settings(reference: ReferenceClients, topic: str) -> dict[str, Any]:
    """What is set on the topic itself, as kafka-python reads it."""
    answer = reference.admin.describe_configs([ConfigResource("topic", topic)], config_filter="modified")
    return {name: told["value"] for name, told in answer["topic"][topic].items()}


@ONE_NODE
def test_a_wrong_value_stops_a_plan_before_its_irreversible_step(
    logctl: Logctl, fresh: Fresh, reference: ReferenceClients
) -> None:
    name = fresh("kept")
    logctl("topic", "create", name, "--partitions", "1")
    for flag in "--dry-run", "-y":
        logctl("topic", "alter", name, "--partitions", "2", "--config", "segment.bytes=5", flag, code=1)
    assert len(reference.admin.describe_topics([name])[0]["partitions"]) == 1


def test_a_shared_journal_lets_a_colleague_undo_a_change(logctl: Logctl, fresh: Fresh, home: Path) -> None:
    name = fresh("shared")
    logctl("acl", "preset", "team", FIRST_ACL, "--principal", "User:alice", "--dry-run")
    rules = home / "rules.yaml"
    rules.write_text("protected: []\n")
    logctl("audit", "share", "--rules", str(rules), "-y")
    try:
        assert logctl("audit", "rules").out == rules.read_text()
        made = logctl("topic", "create", name, "-o", "json").json["id"]
        Path(logctl("audit", "list", "-o", "json").json["journal"]).unlink()
        assert logctl("audit", "list", "--topic", name, "-o", "name").out.split() == [made]
        logctl("audit", "undo", made, "-y")
    finally:
        logctl("audit", "unshare", "-y", "--override-rules", "the test ends")
    assert not {name, "_logctl_journal", "_logctl_state"} & {*logctl("topic", "list", "-o", "name").out.split()}
