"""Holds the previews of random ACL changes against a real broker's answers to real requests, before and after."""

from __future__ import annotations

import json
import random
from functools import partial

from support.allowances import ANY_ACL
from support.generators.acl_cases import NAMES, random_rule, stated
from support.generators.permission_cases import REFUSALS, PermissionCase, codes_in, request_of
from support.waiting import settles

from logctl.admin.acls.rules import CLUSTER_NAME

_NO_ACL = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1, "permission_type": 1}


def _topic_requests(name):
    config = {"resource_type": 2, "resource_name": name}
    fetched = {"topic": name, "partitions": [{"partition": 0, "partition_max_bytes": 1}]}
    checked = {"validate_only": True, "timeout_ms": 30_000}
    return {
        "read": ("Fetch", 12, {"max_wait_ms": 0, "topics": [fetched]}),
        "write": ("Produce", 9, {"acks": 1, "topic_data": [{"name": name, "partition_data": [{"records": b""}]}]}),
        "describe": ("Metadata", 12, {"topics": [{"name": name}], "allow_auto_topic_creation": False}),
        "alter": ("CreatePartitions", 3, {"topics": [{"name": name, "count": 9, "assignments": None}], **checked}),
        "create": ("CreateTopics", 4, {"topics": [{"name": name, "num_partitions": 1}], **checked}),
        "delete-records": ("DeleteRecords", 2, {"topics": [{"name": name, "partitions": [{"offset": 0}]}]}),
        "describe-configs": ("DescribeConfigs", 4, {"resources": [config]}),
        "alter-configs": ("IncrementalAlterConfigs", 1, {"resources": [config], "validate_only": True}),
    }


def _group_requests(name):
    return {
        "read": ("Heartbeat", 4, {"group_id": name, "member_id": "m"}),
        "describe": ("DescribeGroups", 5, {"groups": [name]}),
        "delete": ("DeleteGroups", 2, {"groups_names": [name]}),
    }


_REQUESTS = {
    **{("topic", name): _topic_requests(name) for name in NAMES},
    **{("group", name): _group_requests(name) for name in ("payments", "other")},
    ("cluster", CLUSTER_NAME): {
        "describe": ("DescribeAcls", 3, {**_NO_ACL, "principal_filter": "User:nobody"}),
        "alter": ("DeleteAcls", 3, {"filters": [{**_NO_ACL, "principal_filter": "User:nobody"}]}),
    },
}


def _decisions(clients):
    """Return (principal, address, resource type, name, operation) of each request that the broker does not refuse."""
    return {
        (*client, *resource, operation)
        for client, connection in clients.items()
        for resource, requests in _REQUESTS.items()
        for operation, (api, version, body) in requests.items()
        if not REFUSALS & codes_in(connection.ask(request_of(PermissionCase("", 0, api, version, body), b""), version))
    }


def _stated(preview, label, clients, is_open):
    rows = (row for row in preview["consequences"] if row["label"] == label)
    changes = [change for row in rows for change in row["fields"]["changes"]]
    return {
        (*client, *resource, operation)
        for client in clients
        for resource, requests in _REQUESTS.items()
        for operation in stated(changes, *client, *resource, is_open)
        if operation in requests
    }


def hold_previews_to_decisions(logctl, journal, clients, folder, seeds, *, is_open, named, kinds):
    """Import random ACLs, revoke some, and undo all. `logctl(*words)` runs a command as the administrator, and
    `journal()` lists the ids of the plans. `clients`: connections by principal and address. The ACLs are for the
    principals `named` and the resource types `kinds`."""
    allowed, compared = _decisions(clients), 0

    def change(*words):
        nonlocal allowed, compared
        preview = logctl(*words, ANY_ACL, "--dry-run", "-o", "json").json
        if not preview["steps"]:
            return None
        gained, lost = (_stated(preview, label, clients, is_open) for label in ("Gains access", "Loses access"))
        assert (gained & allowed, lost - allowed) == (set(), set()), words
        logctl(*words, ANY_ACL, "-y")
        allowed, compared = (allowed | gained) - lost, compared + len(gained | lost)
        settles(lambda: _decisions(clients) ^ allowed, set())
        return journal().out.split()[-1]

    def imported(chance, path):
        rules = [rule for rule in (random_rule(chance, named) for _ in range(6)) if rule.resource_type in kinds]
        path.write_text(json.dumps({"acls": [rule._asdict() for rule in rules]}))
        return change("acl", "import", str(path))

    for seed in seeds:
        chance = random.Random(seed)
        grant = partial(imported, chance, folder / f"acls-{seed}.json")
        plans = [grant(), grant(), change("acl", "revoke", "--topic", chance.choice(NAMES), "--pattern", "match")]
        for plan in filter(None, reversed(plans)):
            change("audit", "undo", plan)
    assert compared > 20
