"""The account of a source on real nodes: the same in every command, and a failover that needs a decision."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from pathlib import Path
from random import Random
from typing import Any

import pytest
from support.allowances import ANY_ACL, NO_LOGINS
from support.clusters.mirrors import PATIENCE_S, ClusterPair, MirrorProcess, MirrorSide, cluster_pair
from support.clusters.registry import avro_record, running_registry
from support.command_runner import CommandResult, run_command
from support.fakes.scripted_http import Request, scripted_http
from support.generators.mirror_sources import GROUPS, TOPICS, random_selection
from support.waiting import wait_until

from logctl.client.admin.offsets import OffsetAndMetadata, commit_offsets, fetch_offsets
from logctl.client.deadline import Deadline, now_ms
from logctl.common.errors import AccessDenied
from logctl.schemas.registry_client import SchemaRegistryClient
from logctl.services.mirror.admin.schemas import SchemaCopier
from logctl.services.mirror.model.account_records import stored_account
from logctl.services.mirror.model.control import ControlWriter
from logctl.services.mirror.model.control_json import decode, encode
from logctl.services.mirror.model.instance_status import InstanceStatus, status_records
from logctl.wire.records import NewRecord

QUIET = ("--quiet-period", "1ms", "-y")
SETTINGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "group.initial.rebalance.delay.ms": "0",
}


@pytest.fixture
def pair(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ClusterPair]:
    """An account is about a whole cluster, so tests share no source."""
    for kind in ("config", "state", "cache"):
        monkeypatch.setenv(f"XDG_{kind.upper()}_HOME", str(tmp_path / kind))
    with cluster_pair(tmp_path, SETTINGS) as pair:
        yield pair


def commit(side: MirrorSide, group: str, *topics: str) -> None:
    failures: dict[str, Any] = {}
    with side.cluster() as cluster:
        offsets = {group: {(topic, 0): OffsetAndMetadata(1) for topic in topics}}
        commit_offsets(cluster, offsets, failures, Deadline(PATIENCE_S))
    assert not failures


def create_registry_topic(side: MirrorSide) -> None:
    side.create("_schemas", configs={"cleanup.policy": "compact"})
    side.produce("_schemas", [NewRecord(b'{"keytype":"NOOP","magic":0}', None)])


def suggested(refused: CommandResult) -> list[list[str]]:
    """The commands of a refusal, without the program's name."""
    return [shlex.split(command)[1:] for command in re.findall(r"run `(logctl mirror .*?)`", refused.err)]


def reasons(document: dict[str, Any]) -> dict[str, str | None]:
    return {f"{item['kind']}:{item['name']}": item["reason"] for item in document["items"]}


def create_items_of_each_kind(source: MirrorSide, monkeypatch: pytest.MonkeyPatch) -> None:
    for topic in ("orders", "pii"):
        source.create(topic)
        source.fill(topic, 3)
    create_registry_topic(source)
    for group, *topics in (("billing", "orders", "pii"), ("__probe-1", "orders"), ("test-1", "orders")):
        commit(source, group, *topics)
    source.logctl("quota", "set", NO_LOGINS, "--user", "ann", "producer_byte_rate=1MiB", "-y")
    monkeypatch.setenv("PASSWORD", "a password")
    source.logctl("user", "create", "ann", "--password", "env:PASSWORD", "-y")
    for resource in (("--topic", "orders"), ("--topic", "pii"), ("--transactional-id", "t")):
        source.logctl("acl", "grant", "--principal", "User:ann", "--operation", "write", *resource, "-y", "--force")


def mirror_to_new(verb: str, *words: str, code: int = 0) -> CommandResult:
    done = run_command("mirror", verb, "--to", "new", *words)
    assert done.code == code, done.err
    return done


PLANNED_REASONS = {
    **dict.fromkeys(("topic:orders", "group:billing", "subject:orders-value"), None),
    **dict.fromkeys(("topic:pii", "group:test-1", "subject:pii-value"), "rule"),
    **dict.fromkeys(("user:ann", "quota:user=ann"), "not_supported"),
    "topic:__consumer_offsets": "internal",
    "topic:_schemas": "service_topic",
    "group:__probe-1": "reserved_name",
    "acl:allow User:ann write on topic orders": "at_failover",
    "acl:allow User:ann write on topic pii": "rule",
    "acl:allow User:ann write on transactional-id t": "at_failover",
}


def test_every_command_shows_the_account_and_a_failover_needs_a_decision(
    pair: ClusterPair, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    source, mirror = pair.source, mirror_to_new
    create_items_of_each_kind(source, monkeypatch)

    def of_another_cluster(request: Request) -> tuple[int, object]:
        """The topic _schemas is not this registry's, so --schemas does not copy its contents."""
        if request.path == "/v1/metadata/id":
            return 200, {"scope": {"clusters": {"kafka-cluster": "another"}}}
        reply = old.send(request.method, request.path, request.body)
        return reply.status, reply.body

    with running_registry() as old, running_registry() as new, scripted_http(of_another_cluster) as shared:
        for context, side, url in (("old", source, shared.url), ("new", pair.target, new.url)):
            run_command("context", "add", context, "-b", side.address, "-X", f"schema.registry.url={url}")
        old.register("orders-value", avro_record("a"))
        old.register("pii-value", avro_record("b"))
        options = ("--from", "old", "--exclude", "pii", "--exclude-group", "test-*")
        plain = reasons(mirror("run", *options, "--no-acls", "--dry-run", "-o", "json").json["account"])
        assert plain["subject:orders-value"] == plain["acl:allow User:ann write on topic orders"] == "not_requested"
        options += ("--acls", "--schemas", "--exclude-subject", "pii-*")
        planned = mirror("run", *options, "--dry-run", "-o", "json").json["account"]
        assert reasons(planned) == PLANNED_REASONS
        lines = [line for line in mirror("run", *options, "--dry-run").out.splitlines() if line.startswith("  ")]
        assert lines == [line for line in mirror("run", *options, "--once").out.splitlines() if line.startswith("  ")]
        assert mirror("account", "-o", "json").json["items"] == planned["items"]
        for words in ((), ("--source-lost",)):
            status = mirror("status", *words, "-o", "json")
            assert lines == [line for line in status.err.splitlines() if line.startswith("  ")]
            assert "1 topic and 1 group left behind" in status.err
            [account] = status.json["accounts"]
            assert (account["counts"], account["missing"]) == (planned["counts"], 2)
            assert (account["stored_ms"] is None) == (not words)
        assert "--leave topic:_schemas" in mirror("failover", "--source-lost", "-y", code=1).err
        assert "matches no topic" in mirror("failover", "--leave", "topic:nothing", *QUIET, code=1).err
        copying, _ = suggested(mirror("failover", "--leave", "topic:_schemas", *QUIET, code=1))
        assert run_command(*copying).code == 0
        [leaving] = suggested(mirror("failover", *QUIET, code=1))
        plan = tmp_path / "plan.json"
        plan.write_text(run_command(*leaving, "--quiet-period", "1ms", "--dry-run", "-o", "json").out)
        commit(source, "__probe-2", "orders")
        assert "group __probe-2" in mirror("failover", "--plan", str(plan), "-y", code=1).err
        assert not pair.target.control("old").phase.is_failed_over
        done = mirror("failover", "--leave", "topic:_schemas", "--leave", "group:__*", *QUIET)
        assert "group test-1" in done.err
        assert "topic _schemas and group __probe-2" in done.out + done.err
        assert reasons(mirror("account", "--source-lost", "-o", "json").json)["topic:_schemas"] == "left_at_failover"
        mirror("verify", "--strict")
        source.create("late")
        source.fill("late", 1)
        assert reasons(mirror("account", "-o", "json").json)["topic:late"] == "after_failover"
        mirror("verify", "--strict", code=1)
        done = mirror("failover", "--leave", "topic:late", "-y")
        assert "topic:late" in done.out + done.err
        mirror("verify", "--strict")


def test_equal_is_said_only_of_generated_selections_that_are_wholly_on_the_target(pair: ClusterPair) -> None:
    source, random = pair.source, Random(1)
    create_registry_topic(source)
    for topic in TOPICS:
        source.create(topic)
        source.fill(topic, 2)
    topics = [*TOPICS, "_schemas"]
    offsets = {group: random.sample(topics, 2) for group in GROUPS}
    for group, read in offsets.items():
        commit(source, group, *read)
    verdicts = set()
    for seed in range(4):
        selection, name = random_selection(Random(seed), topics, list(GROUPS)), f"seed{seed}"
        pair.run_once("--mirror", name, "--source-alias", name, "--prefix", *selection.options())
        items = pair.target.logctl("mirror", "account", name, "-o", "json").json["items"]
        expected = [("topic", topic) for topic in source.topics()] + [("group", group) for group in GROUPS]
        assert sorted((item["kind"], item["name"]) for item in items) == sorted(expected), seed
        selected = set(filter(selection.has_topic, topics))
        copied = {topic for topic in topics if pair.target.contents(f"{name}.{topic}") == source.contents(topic)}
        with pair.target.cluster() as cluster:
            moved = fetch_offsets(cluster, GROUPS, {}, Deadline(PATIENCE_S))
        lacking = (selected - copied) | {
            f"group {group}"
            for group in filter(selection.has_group, GROUPS)
            if any((f"{name}.{topic}", 0) not in moved[group] for topic in selected.intersection(offsets[group]))
        }
        undecided = [item for item in items if item["needs_decision"]]
        assert {f"{item['kind']} {item['name']}".removeprefix("topic ") for item in undecided} == lacking, seed
        is_equal = run_command("mirror", "verify", name, "--to", pair.target.address, "--strict").code == 0
        assert is_equal == (not lacking), seed
        verdicts.add(is_equal)
    assert verdicts == {True, False}


def test_what_a_user_may_not_list_is_unknown(tmp_path: Path) -> None:
    with cluster_pair(tmp_path, {**SETTINGS, "super.users": "", "allow.everyone.if.no.acl.found": "true"}) as pair:
        pair.source.create("orders")
        pair.source.fill("orders", 1)
        grant = ("acl", "grant", ANY_ACL, "-y", "--force", "--operation", "all")
        pair.source.logctl(*grant, "--principal", "User:ANONYMOUS", "--topic", "orders")
        pair.source.logctl(*grant, "--principal", "User:admin", "--topic", "*")
        run_command(*grant, "--principal", "User:admin", "--cluster", "-b", pair.source.address)
        pair.run_once(code=8)
        assert "ACLs: unknown" in pair.run_once("--no-acls").out
        [account] = pair.target.logctl("mirror", "status", "-o", "json").json["accounts"]
        assert all(counts["unlisted"] for counts in account["counts"])
        warnings = pair.target.logctl("mirror", "failover", *QUIET).err
        assert "may have further topics" in warnings
        assert "may have further groups" in warnings


def account_items(pair: ClusterPair, *words: str) -> dict[str, dict[str, Any]]:
    items = pair.target.logctl("mirror", "account", *words, "-o", "json").json["items"]
    return {f"{item['kind']}:{item['name']}": item for item in items}


def undecided(pair: ClusterPair, *words: str) -> dict[str, str]:
    return {label: item["reason"] for label, item in account_items(pair, *words).items() if item["needs_decision"]}


def test_topics_that_acls_hide_are_named_and_need_a_decision(tmp_path: Path) -> None:
    with cluster_pair(tmp_path, {**SETTINGS, "super.users": "", "allow.everyone.if.no.acl.found": "true"}) as pair:
        source, target = pair
        for topic in ("orders", "hidden", "pii.cards", "theirs", "test-1"):
            source.create(topic)
            source.fill(topic, 1)
        commit(source, "secret", "orders")
        grant = ("acl", "grant", ANY_ACL, "-y", "--force", "--operation", "all")
        source.logctl(*grant, "--principal", "User:ANONYMOUS", "--topic", "orders")
        source.logctl(*grant, "--principal", "User:ann", "--topic", "theirs")
        source.logctl(*grant, "--deny-principal", "User:ann", "--topic", "orders")
        source.logctl(*grant, "--deny-principal", "User:ANONYMOUS", "--deny-host", "127.0.0.2", "--topic", "orders")
        source.logctl(*grant, "--deny-principal", "User:ANONYMOUS", "--topic", "hidden", "--topic", "test-1")
        source.logctl(*grant, "--deny-principal", "User:*", "--topic", "pii.", "--pattern", "prefixed")
        assert "deny User:ANONYMOUS all on topic hidden" in pair.run_once("--no-acls", "--exclude", "test-*").out
        hidden = dict.fromkeys(("topic:hidden", "topic:pii.*", "topic:theirs"), "hidden")
        assert undecided(pair) == undecided(pair, "--source-lost") == hidden
        assert "3 topics left behind" in target.logctl("mirror", "status").err
        target.logctl("mirror", "verify", code=6)
        pair.run_once("--no-acls", *(f"--exclude={pattern}" for pattern in ("test-*", "pii.c*", "hidden", "*-typo")))
        [unmatched] = target.logctl("mirror", "account", "-o", "json").json["pattern_warnings"]
        assert "*-typo" in unmatched
        [leaving] = suggested(target.logctl("mirror", "failover", *QUIET, code=1))
        assert run_command(*leaving, *QUIET).code == 0
        target.logctl("mirror", "verify", "--strict")
        source.logctl(*grant, "--deny-principal", "User:*", "--group", "secret")
        assert account_items(pair)["group:secret"]["reason"] == "unreadable"


def test_describe_on_every_group_lists_every_group(tmp_path: Path) -> None:
    with cluster_pair(tmp_path, {**SETTINGS, "super.users": "", "allow.everyone.if.no.acl.found": "true"}) as pair:
        pair.source.create("orders")
        pair.source.fill("orders", 1)
        commit(pair.source, "billing", "orders")
        grant = ("acl", "grant", ANY_ACL, "-y", "--force", "--operation")
        pair.source.logctl(*grant, "describe", "--principal", "User:ANONYMOUS", "--group", "*")
        run_command(*grant, "all", "--principal", "User:admin", "--cluster", "-b", pair.source.address)
        pair.run_once("--no-acls")
        assert "a DENY" in pair.target.logctl("mirror", "verify", "--strict").err
        assert "a DENY" in pair.target.logctl("mirror", "failover", *QUIET).err


def test_a_replaced_query_that_empties_a_copy_gets_a_warning(pair: ClusterPair) -> None:
    pair.source.create("N")
    pair.run_once()
    stream = "CREATE STREAM s (k STRING) WITH (KAFKA_TOPIC='s', FORMAT='JSON', PARTITIONS=1)"
    table = "CREATE OR REPLACE TABLE n AS SELECT k, COUNT(*) FROM s GROUP BY k"
    pair.target.logctl("sql", f"{stream}; {table}")
    assert "copy of mirror" in pair.target.logctl("sql", f"{table} HAVING COUNT(*) > 1", "-y").err


def test_records_deleted_on_the_target_are_counted_and_their_readers_need_a_decision(pair: ClusterPair) -> None:
    source, target = pair
    for topic in ("orders", "both", "aged"):
        source.create(topic)
        source.fill(topic, 10)
    commit(source, "billing", "orders")
    commit(source, "audit", "both")
    pair.run_once()
    source.admin.delete_before("both", 0, 6)
    for topic in ("both", "aged"):
        target.admin.delete_before(topic, 0, 6)
    assert "copy of mirror" in target.logctl("topic", "trim", "orders", "--before-offset", "6", "-y").err
    pair.run_once()
    for words in ((), ("--source-lost",)):
        deleted = {label: item["deleted_records"] for label, item in account_items(pair, *words).items()}
        assert {label: count for label, count in deleted.items() if count} == {
            "topic:orders": 6,
            "topic:aged": 6,
            "group:billing": 5,
        }
        assert undecided(pair, *words) == {"group:billing": "unread_deleted"}
        assert "up to 12 records deleted on the target" in target.logctl("mirror", "status", *words).err
        assert "--leave group:billing" in target.logctl("mirror", "failover", *words, "-y", code=1).err
    health = run_command("cluster", "health", "-b", target.address, "-o", "json").out
    assert "up to 12 records" in health
    claim = target.logctl("mirror", "status", "--topic", "aged").err.splitlines()[0]
    assert "--topic aged" in claim
    assert "up to 6 records" in claim
    target.logctl("mirror", "verify", "--topic", "aged", code=6)
    target.logctl("config", "set", "--topic", "aged", "retention.ms=7d", "-y", "--force")
    target.logctl("mirror", "verify", "--topic", "aged", code=6)
    target.logctl("config", "set", "--topic", "aged", "retention.ms=1", "-y", "--force")
    assert target.logctl("mirror", "verify", "--topic", "aged", "-o", "json").json["verdict"] == "partly-compared"
    done = target.logctl("mirror", "failover", "--leave", "group:billing", *QUIET)
    assert "records of topics aged, orders" in done.err
    assert "moved the offsets of group billing" in done.err
    assert not undecided(pair)
    target.logctl("mirror", "verify", code=6)


def test_waves_account_for_each_other_and_each_cause_is_the_true_one(pair: ClusterPair) -> None:
    source, target = pair
    for topic in ("orders", "pay", "new.customers"):
        source.create(topic)
        source.fill(topic, 2)
    commit(source, "console-consumer-123", "orders")
    commit(source, "crm", "new.customers")
    pair.run_once("--mirror", "first", "--prefix", "--target-alias", "new", "--exclude", "pay")
    assert undecided(pair) == {"topic:new.customers": "prefixed_copy", "group:crm": "topics_left_behind"}
    assert "console-consumer-123" in target.logctl("mirror", "status").err
    target.logctl("mirror", "failover", "--leave", "topic:new.customers", *QUIET)
    source.create("late")
    source.fill("late", 2)
    commit(source, "billing", "late")
    assert "new on the source" not in target.logctl("mirror", "verify", code=6).err
    pair.run_once("--mirror", "rest", "--prefix", "--target-alias", "new", "--topic", "late", "--topic", "pay")
    others = {label: item["other_mirror"] for label, item in account_items(pair, "first").items()}
    assert {label for label in others if others[label] == "rest"} == {"topic:late", "topic:pay", "group:billing"}
    assert "mirror verify rest" in target.logctl("mirror", "verify", "first", "--strict").err
    assert "cluster: 0 records" in target.logctl("mirror", "status", "first").err


def test_a_failover_that_would_wait_for_an_instance_of_an_older_release_is_refused(pair: ClusterPair) -> None:
    def report_without(*fields: str) -> None:
        status = decode(status_records(InstanceStatus("earlier", now_ms(), interval_ms=600_000))["instance/earlier"])
        value = encode({name: status[name] for name in status.keys() - set(fields)})
        with pair.target.cluster() as cluster:
            ControlWriter(cluster, "old").write([("instance/earlier", value)], Deadline(PATIENCE_S))

    pair.source.create("orders")
    pair.run_once("--mirror", "old")
    report_without("release")  # the previous release
    pair.target.logctl("mirror", "failover", "--dry-run")
    report_without("release", "copies_whole_registry")
    assert "mirror instance earlier" in pair.target.logctl("mirror", "failover", *QUIET, code=5).err
    assert not pair.target.control("old").phase.is_failed_over
    pair.target.logctl("mirror", "failover", "--source-lost", "--dry-run")


def test_the_stored_account_follows_the_first_rounds_and_each_change(pair: ClusterPair, tmp_path: Path) -> None:
    def is_stored(copied: int) -> bool:
        account = stored_account(pair.target.control("old"))
        return account is not None and not account.missing() and sum(account.omitted.values()) == copied

    pair.source.create("orders")
    pair.source.fill("orders", 2)
    commit(pair.source, "billing", "orders")
    options = ("--mirror", "old", "--topic-interval", "1h")
    with MirrorProcess(tmp_path / "instance", pair.source.address, pair.target.address, *options):
        wait_until(lambda: is_stored(2), "the first account", PATIENCE_S)
        commit(pair.source, "audit", "orders")
        wait_until(lambda: is_stored(3), "the account with the new group", PATIENCE_S)


def test_the_account_compares_both_clusters_and_can_be_worked_off(
    pair: ClusterPair, monkeypatch: pytest.MonkeyPatch
) -> None:
    def left_behind(*words: str) -> dict[str, str | None]:
        listed = reasons(mirror_to_new("account", "--status", "left_behind", *words, "-o", "json").json)
        return {label: reason for label, reason in listed.items() if reason != "internal"}

    def set_up(side: MirrorSide) -> None:
        side.logctl("quota", "set", NO_LOGINS, "--user", "ann", "producer_byte_rate=1MiB", "-y")
        side.logctl("user", "create", "ann", "--password", "env:PASSWORD", "-y")
        side.logctl(*grant, "read", "--topic", "*")
        side.admin.change("broker", "1", {"log.retention.ms": "2592000000"})

    source, target = pair
    grant = ("acl", "grant", "--principal", "User:ann", "-y", "--force", "--operation")
    monkeypatch.setenv("PASSWORD", "a password")
    source.create("orders")
    create_registry_topic(source)
    set_up(source)
    source.logctl(*grant, "write", "--transactional-id", "t", "--topic", "orders")
    target.logctl("quota", "set", NO_LOGINS, "--user", "ann", "producer_byte_rate=2MiB", "-y")
    with running_registry() as old, running_registry() as new:
        for context, side, url in (("old", source, old.url), ("new", target, new.url)):
            run_command("context", "add", context, "-b", side.address, "-X", f"schema.registry.url={url}")
        old.register("gone-value", avro_record("a"))
        mirror_to_new("run", "--from", "old", "--exclude", "gone", "--acls", "--schemas", "--once")
        assert new.get("/subjects") == ["gone-value"]
        assert left_behind() == {
            "acl:allow User:ann read on topic *": "narrowed",
            "acl:allow User:ann write on topic orders": "at_failover",
            "acl:allow User:ann write on transactional-id t": "at_failover",
            "user:ann": "not_supported",
            "quota:user=ann": "differs",
            "setting:log.retention.ms": "differs",
        }
        preview = mirror_to_new("failover", "--source-lost", "--leave", "topic:_schemas", "--dry-run")
        assert all(words in preview.out + preview.err for words in ("narrowed", "log.retention.ms"))
        assert not undecided(pair)  # knows no registry of the target
        set_up(target)
        done = mirror_to_new("failover", *QUIET)
        assert "left on the source" not in done.out + done.err
        assert left_behind() == left_behind("--source-lost") == {}
        mirror_to_new("verify", "--strict")


def test_the_topic_of_the_targets_registry_and_its_transactional_ids_are_spared(pair: ClusterPair) -> None:
    for context, side in zip(("old", "new"), pair, strict=True):
        run_command("context", "add", context, "-b", side.address)
        create_registry_topic(side)
    for mode, code in (("--dry-run", 4), ("--once", 1)):
        refused = mirror_to_new("run", "--from", "old", "--topic", "_schemas", mode, code=code)
        assert "--schemas and --exclude _schemas" in refused.err
        assert not re.search("delete|append|resume", refused.err)
    pair.source.create("orders")
    grant = ("acl", "grant", "--principal", "User:ann", "--operation", "write", "-y", "--force")
    pair.source.logctl(*grant, "--topic", "orders", "--transactional-id", "*")
    mirror_to_new("run", "--from", "old", "--topic", "orders", "--acls", "--once")
    done = mirror_to_new("failover", *QUIET)
    assert "may cover the target's own transactional ids" in done.out + done.err
    listed = reasons(mirror_to_new("account", "-o", "json").json)
    assert listed["acl:allow User:ann write on transactional-id *"] == "not_supported"


def test_denied_writes_that_no_record_needs_do_not_block_a_failover(pair: ClusterPair, monkeypatch) -> None:
    def restricted(write):
        def checked(registry, subject, *arguments, **options):
            if subject in (None, "other-value"):
                raise AccessDenied("not allowed")
            return write(registry, subject, *arguments, **options)

        return checked

    for name in ("set_config", "set_mode"):
        monkeypatch.setattr(SchemaRegistryClient, name, restricted(getattr(SchemaRegistryClient, name)))
    pair.source.create("orders")
    with running_registry("FULL") as old, running_registry() as new:
        for context, side, url in (("old", pair.source, old.url), ("new", pair.target, new.url)):
            run_command("context", "add", context, "-b", side.address, "-X", f"schema.registry.url={url}")
        old.register("orders-value", avro_record("a"))
        old.register("other-value", avro_record("b"))
        assert "not allowed" in mirror_to_new("run", "--from", "old", "--schemas", "--once").err
        assert new.get("/config/orders-value")["compatibilityLevel"] == "FULL"
        assert re.search("has not copied .*other-value.*denied", mirror_to_new("failover", *QUIET).err)


def test_a_schema_that_is_on_its_way_leaves_nothing_behind(pair: ClusterPair, monkeypatch: pytest.MonkeyPatch) -> None:
    pair.source.create("orders")
    create_registry_topic(pair.source)
    with running_registry() as old, running_registry() as new:
        for context, side, url in (("old", pair.source, old.url), ("new", pair.target, new.url)):
            run_command("context", "add", context, "-b", side.address, "-X", f"schema.registry.url={url}")
        mirror_to_new("run", "--from", "old", "--schemas", "--once")
        old.register("orders-value", avro_record("a"))
        monkeypatch.setattr(SchemaCopier, "__call__", lambda *_: [])  # the account is stored before the next copy
        mirror_to_new("run", "--from", "old", "--schemas", "--once")
        found = reasons(mirror_to_new("account", "--source-lost", "-o", "json").json)
        assert (found["subject:orders-value"], found["topic:_schemas"]) == ("not_yet", None)
        assert "_schemas" not in run_command("cluster", "health", "-C", "new").out
        assert "orders-value" in mirror_to_new("failover", "--source-lost", "--dry-run").out
        mirror_to_new("failover", "--source-lost", "-y")


def test_a_failover_names_what_a_mirror_of_release_0_4_does_not_copy(pair: ClusterPair) -> None:
    grant = ("acl", "grant", "--principal", "User:ann", "--operation", "write", "-y", "--force")
    pair.source.create("orders")
    create_registry_topic(pair.source)
    pair.source.logctl(*grant, "--topic", "orders")
    with running_registry() as old, running_registry() as new:
        for context, side, url in (("old", pair.source, old.url), ("new", pair.target, new.url)):
            run_command("context", "add", context, "-b", side.address, "-X", f"schema.registry.url={url}")
        mirror_to_new("run", "--from", "old", "--acls", "--schemas", "--once")
        pair.source.logctl(*grant, "--transactional-id", "t")
        old.register("gone-value", avro_record("a"))
        old.call("PUT", "/config", {"compatibility": "FULL"})
        assert "not copied yet" in mirror_to_new("failover", *QUIET, code=1).err
        failover = ("failover", "--leave", "topic:_schemas", *QUIET)
        [(key, value)] = status_records(InstanceStatus("earlier", now_ms(), "stopped")).items()
        status = decode(value)
        del status["copies_whole_registry"], status["release"]
        with pair.target.cluster() as cluster:
            ControlWriter(cluster, "old").write([(key, encode(status))], Deadline(PATIENCE_S))
        assert "--leave topic:_schemas" in mirror_to_new("failover", *QUIET, code=1).err
        done = mirror_to_new(*failover)
        assert re.search("has not copied .*transactional-id t.*gone-value.*compatibility", done.out + done.err)


def test_a_new_target_ends_with_exactly_the_acls_of_the_source(pair: ClusterPair) -> None:
    def acls(side: MirrorSide) -> set[str]:
        return set(side.logctl("acl", "list", "-o", "name").out.splitlines())

    for topic in ("orders", "secret"):
        pair.source.create(topic)
    for side in pair:
        create_registry_topic(side)
    for line in (
        "--principal User:lake --operation read --topic * --topic orders",
        "--deny-principal User:lake --operation all --topic secret --topic _schemas",
        "--principal User:etl --operation all --topic * --transactional-id *",
    ):
        pair.source.logctl("acl", "grant", *line.split(), "-y", "--force")
    originals = acls(pair.source)
    for direction in (pair, pair.back):
        before = acls(direction.target)
        direction.run_once("--acls")
        assert not [acl for acl in acls(direction.target) - before if "*" in acl or "etl all" in acl]
        done = direction.target.logctl("mirror", "failover", "--leave", "topic:_schemas", *QUIET)
        assert not re.search("narrow|would cover|keep producers|left out|stays allowed", done.out + done.err)
        assert acls(direction.target) == originals
