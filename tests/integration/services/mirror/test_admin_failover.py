"""What a failover refuses or warns of: outdated ACLs and settings, schemas, missing copies, and a second failover."""

from __future__ import annotations

import itertools
import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.mirrors import ClusterPair, MirrorSide, cluster_pair
from support.clusters.registry import avro_record, running_registry
from support.command_runner import CommandResult, run_command

from logctl.client.deadline import Deadline
from logctl.services.mirror.admin import actions, catch_up
from logctl.services.mirror.model.control import ControlWriter
from logctl.services.mirror.model.control_json import encode
from logctl.services.mirror.model.group_settings import read_group_settings

AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}
_numbers = itertools.count(10)


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterPair]:
    with cluster_pair(tmp_path_factory.mktemp("pair"), AUTHORIZER) as pair:
        yield pair


@pytest.fixture
def name(pair: ClusterPair, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """Of a mirror, and of its topic with three records."""
    for kind in ("config", "state", "cache"):
        monkeypatch.setenv(f"XDG_{kind.upper()}_HOME", str(tmp_path / kind))
    name = f"t{next(_numbers)}"
    pair.source.create(name)
    pair.source.fill(name, 3)
    return name


def copy(pair: ClusterPair, name: str, *options: str) -> None:
    pair.run_once("--mirror", name, "--topic", f"{name}*", *options)


def failover(pair: ClusterPair, name: str, *words: str, code: int = 0) -> CommandResult:
    return pair.target.logctl("mirror", "failover", name, "--quiet-period", "1ms", *(words or ("-y",)), code=code)


def acl(side: MirrorSide, verb: str, topic: str, operation: str, *who: str) -> None:
    words = ("--operation", operation, "--topic", topic, "--yes", "--force")
    side.logctl("acl", verb, *(who or ("--principal", "User:ann")), *words)


def acl_count(side: MirrorSide, topic: str) -> int:
    return len(side.logctl("acl", "list", "--topic", topic, "-o", "json").json["acls"])


def test_a_right_that_was_revoked_on_the_source_is_not_granted(pair: ClusterPair, name: str, tmp_path: Path) -> None:
    acl(pair.source, "grant", name, "write")
    copy(pair, name, "--acls")
    plan = tmp_path / "plan.json"
    plan.write_text(failover(pair, name, "--dry-run", "-o", "json").out)
    acl(pair.source, "revoke", name, "write")
    by_plan = ("mirror", "failover", name, "--to", pair.target.address, "--plan", str(plan), "-y")
    for refused in (failover(pair, name, code=1), run_command(*by_plan)):
        assert f"has not copied the latest changes of the ACLs (allow User:ann write on topic {name})" in refused.err
        assert "logctl mirror run" in refused.err
    copy(pair, name, "--acls")
    assert "have changed since the preview" in run_command(*by_plan).err
    assert not pair.target.control(name).phase.is_failed_over
    failover(pair, name)
    assert acl_count(pair.target, name) == 0


def test_the_preview_names_denied_writes_narrowed_patterns_and_rights_revoked_since(
    pair: ClusterPair, name: str
) -> None:
    pair.target.create(f"{name}-own")
    acl(pair.source, "grant", name, "read")
    acl(pair.source, "grant", name, "read", "--principal", "User:bob", "--pattern", "prefixed")
    acl(pair.source, "grant", name, "write", "--deny-principal", "User:*")
    copy(pair, name, "--acls")
    warnings = "\n".join(failover(pair, name, "--dry-run", "-o", "json").json["warnings"])
    assert f"deny User:* write on topic {name}" in warnings
    assert f"allow User:bob read on topic prefix {name} (would cover {name}-own)" in warnings
    assert ("User:ann" in warnings, warnings.count("User:bob")) == (False, 1)
    failover(pair, name)
    assert f"prefix {name}" not in pair.target.logctl("acl", "list", "-o", "name").out
    acl(pair.target, "revoke", name, "read")
    copy(pair.back, name, "--acls")
    back = failover(pair.back, name, "--dry-run", "--allow", "copy-more-open", "-o", "json").json["warnings"]
    assert [one for one in back if f"allow User:ann read on topic {name}" in one and "acl revoke" in one]


def test_the_preview_names_unrecorded_substitutes_and_a_topic_that_the_mirror_has_not_seen(pair, name) -> None:
    acl(pair.source, "grant", name, "all", "--principal", "User:ann", "--pattern", "prefixed")
    copy(pair, name, "--acls")
    pair.target.create(f"{name}-own")
    as_in_0_4 = [(key, encode({})) for key in pair.target.control(name).records if key.startswith("acl/")]
    with pair.target.cluster() as cluster:
        ControlWriter(cluster, name).write(as_in_0_4, Deadline(60))
    assert "--allow failover-opens-topics" in failover(pair, name, code=5).err
    plan = failover(pair, name, "--dry-run", "--allow", "failover-opens-topics", "-o", "json").json
    for words in (f"allow User:ann read on topic prefix {name}", f"no copies: {name}-own"):
        assert words in "".join(plan["warnings"])
    assert "acl.revoke" not in [step["action"] for step in plan["steps"]]


def test_a_restore_under_another_name_refuses_new_readers(pair: ClusterPair, name: str, tmp_path: Path) -> None:
    acl(
        pair.source,
        "grant",
        name,
        "read",
        "--principal",
        "User:ann",
        "--principal",
        "User:eve",
        "--pattern",
        "prefixed",
    )
    acl(pair.source, "grant", name, "all", "--deny-principal", "User:eve", "--deny-host", "10.0.0.0/8")
    options = ("--store", str(tmp_path), "--topic", name, "--no-schemas")
    pair.source.logctl("backup", "create", *options)
    restore = "backup", "restore", *options, "--as", f"{name}-old"
    assert "--allow restore-grants-read" in pair.source.logctl(*restore, "-y", code=5).err
    plan = pair.source.logctl(*restore, "--dry-run", "--allow", "restore-grants-read", "-o", "json").json
    assert f"may read topic {name}-old, but not topic {name}: User:eve;" in "".join(plan["warnings"])


def test_a_schema_conflict_fails_the_status_and_the_failover(pair: ClusterPair, name: str) -> None:
    with running_registry() as old, running_registry() as new:
        for context, side, registry in (("old", pair.source, old), ("new", pair.target, new)):
            run_command("context", "add", context, "-b", side.address, "-X", f"schema.registry.url={registry.url}")
        assert old.register(f"{name}-value", avro_record("a")) == new.register("other-value", avro_record("b"))
        run = ("mirror", "run", "--from", "old", "--to", "new", "--mirror", name, "--topic", name, "--once")
        words = ("mirror", "failover", name, "--to", "new", "--quiet-period", "1ms", "-y")
        assert run_command(*run, "--schemas").code == 1
        refused = run_command(*words)
        assert (refused.code, f"subject {name}-value is not copied" in refused.err) == (1, True)
        assert "without --schemas" in refused.err
        assert run_command("mirror", "status", name, "--to", "new").code == 1
        assert "cannot check whether every schema is copied" in failover(pair, name, code=1).err
        assert run_command(*run).code == 0
        assert run_command(*words).code == 0


def test_a_paused_failover_does_not_undo_a_later_one(
    pair: ClusterPair, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The first command pauses directly before its write of the active phase."""
    copy(pair, name)
    write_phase, completed = ControlWriter.write_phase, []

    def paused(writer: ControlWriter, phase, deadline) -> None:
        if not phase.is_failed_over:
            monkeypatch.setattr(ControlWriter, "write_phase", write_phase)
            pair.target.logctl("mirror", "failover", name, "--source-lost", "-y")
            completed.append(pair.target.control(name).phase)
        write_phase(writer, phase, deadline)
        if not completed:
            pair.source.fill(name, 1)

    monkeypatch.setattr(ControlWriter, "write_phase", paused)
    first = run_command("mirror", "failover", name, "--to", pair.target.address, "--quiet-period", "1ms", "-y")
    assert [pair.target.control(name).phase] == completed
    assert first.code
    assert f"mirror {name} has been failed over by another command" in first.err
    assert "nothing to do" in failover(pair, name).err


def test_a_failed_failover_does_not_advise_an_undo(
    pair: ClusterPair, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    acl(pair.source, "grant", name, "write")
    copy(pair, name, "--acls")
    monkeypatch.setattr(actions, "_PROPAGATION_S", 0)
    monkeypatch.setattr(actions, "held_back_plans", lambda *_: [None])
    failed = failover(pair, name, code=4)
    assert "audit resume" in failed.err
    assert "audit undo" not in failed.err


def test_a_topic_that_the_mirror_has_not_found_names_the_interval(
    pair: ClusterPair, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    copy(pair, name)
    monkeypatch.setattr(catch_up, "running_instances", lambda *_: ["an instance between two checks"])
    pair.source.create(f"{name}-new")
    assert "--topic-interval" in failover(pair, name, code=1).err


def test_a_deleted_or_recreated_copy_counts_as_lost(pair: ClusterPair, name: str) -> None:
    copy(pair, name)
    pair.target.logctl("topic", "delete", name, "--yes", "--force")
    for problem in (f"topic {name} was deleted on the target", f"topic {name} was deleted and created again"):
        status = pair.target.logctl("mirror", "status", name, code=1)
        assert "would lose 3 records now" in status.err
        assert problem in status.err
        assert "is unknown" in pair.target.logctl("mirror", "status", name, "--source-lost", code=1).err
        assert problem in pair.target.logctl("mirror", "failover", name, "--source-lost", "--dry-run").err
        if name not in pair.target.topics():
            pair.target.create(name)


@pytest.mark.parametrize("lost", [(), ("--source-lost",)])
def test_a_group_gets_its_settings_but_keeps_the_values_of_the_target(
    pair: ClusterPair, name: str, lost: tuple[str, ...]
) -> None:
    timeout, interval = "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"
    pair.source.logctl("group", "reset", name, "--topic", name, "--to-offset", "1", "-y")
    pair.source.logctl("config", "set", "--group", name, f"{timeout}=50000", f"{interval}=6000", "-y")
    pair.target.logctl("config", "set", "--group", name, f"{interval}=7000", "-y")
    unjoined, later = f"{name}-unjoined", f"later-{name}"
    pair.source.create(later)
    pair.source.logctl("group", "reset", later, "--topic", later, "--to-offset", "0", "-y")
    for group in (unjoined, later):
        pair.source.logctl("config", "set", "--group", group, f"{timeout}=55000", "-y")
    copy(pair, name)
    done = pair.target.logctl("mirror", "failover", name, *(lost or ("--quiet-period", "1ms")), "-y")
    assert f"{interval}=6000" in done.err
    with pair.target.cluster() as target:
        settings = read_group_settings(target, {name, unjoined, later}, Deadline(120))
    assert settings == {name: {timeout: "50000", interval: "7000"}, unjoined: {timeout: "55000"}}


def test_a_failover_does_not_repeat_a_report_on_a_group_that_was_mended(pair: ClusterPair, name: str) -> None:
    pair.source.logctl("group", "reset", name, "--topic", name, "--to-offset", "1", "-y")
    copy(pair, name)
    pair.target.logctl("group", "reset", name, "--topic", name, "--to-offset", "0", "-y")
    pair.run_once("--mirror", name, "--topic", f"{name}*")
    pair.target.logctl("group", "delete", name, "-y")
    assert "is not moved" not in failover(pair, name).err


def test_records_of_every_wave_and_of_the_failback_are_decoded(pair: ClusterPair, name: str) -> None:
    first, second, new_topic = f"{name}-first", f"{name}-second", f"{name}-new"

    def logctl(*words: str, stdin: bytes = b"") -> CommandResult:
        done = run_command(*words, "--timeout", "2m", stdin=stdin)
        assert done.code == 0, done.err
        return done

    def write(context: str, topic: str, field: str) -> None:
        logctl("topic", "create", topic, "--if-not-exists", "-C", context)
        registries[context].register(f"{topic}-value", avro_record(field))
        logctl("record", "produce", topic, "--encode", "-C", context, stdin=b'{"%s": 1}' % field.encode())

    def migrate(source: str, target: str, mirror: str, *topics: str) -> None:
        selection = [f"--topic={topic}" for topic in topics]
        logctl("mirror", "run", "--from", source, "--to", target, "--mirror", mirror, *selection, "--schemas", "--once")
        assert "schema" not in logctl("mirror", "failover", mirror, "--to", target, "--quiet-period", "1ms", "-y").err

    def fields(context: str, topic: str) -> list[str]:
        lines = logctl("record", "consume", topic, "--decode", "-C", context).out.splitlines()
        return [field for line in lines for field in json.loads(line)]

    with running_registry() as old, running_registry() as new:
        registries = {"old": old, "new": new}
        for context, side in zip(registries, pair, strict=True):
            url = registries[context].url
            run_command("context", "add", context, "-b", side.address, "-X", f"schema.registry.url={url}")
        write("old", first, "a")
        write("old", second, "b")
        migrate("old", "new", first, first)
        write("new", first, "c")
        write("new", new_topic, "d")
        write("old", second, "e")
        migrate("old", "new", second, second)
        assert (fields("new", first), fields("new", second)) == (["a", "c"], ["b", "e"])
        migrate("new", "old", f"{name}-back", first, new_topic)
        assert (fields("old", first), fields("old", new_topic)) == (["a", "c"], ["d"])
        assert old.get("/subjects") == new.get("/subjects") == sorted(f"{t}-value" for t in (first, second, new_topic))
