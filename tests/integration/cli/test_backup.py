"""Backups against one node: points in time, damage, kills, pruning, schemas, rules, and the undo of deletions."""

from __future__ import annotations

import gzip
import json
import os
import re
from contextlib import closing

import pytest
from confluent_kafka import Consumer
from support.allowances import FIRST_ACL
from support.clients.backups import commit, read_topic, run_killed
from support.clients.transactional import Logctl
from support.clusters.node import running_node
from support.clusters.registry import avro_record, running_registry
from support.fixtures.cli import run_in_process

from logctl import api
from logctl.client.admin.offsets import OffsetAndMetadata, commit_offsets
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.consuming.span_reader import SpanReader
from logctl.client.deadline import Deadline, now_ms
from logctl.client.routing import Cluster
from logctl.services.backup.model.points import new_point_id
from logctl.services.backup.model.selection import existing_topics, overdue_partitions, overdue_topics
from logctl.services.backup.model.store import BackupStore


@pytest.fixture
def site(backup_site):
    return backup_site


def test_a_run_without_new_records_fetches_none(site, monkeypatch):
    site.save()
    monkeypatch.delattr(SpanReader, "_turn")
    site.save()
    assert [(point["records"], point["added_bytes"] > 0) for point in site.points()] == [(3, True), (3, False)]
    assert "last complete point" in site.run("backup verify --max-age 1ms", 1)


def test_until_is_a_prefix_that_survives_a_later_trim(site):
    site.save()
    until_ms = now_ms()
    times = {"d": until_ms, "e": until_ms + 1, "f": until_ms - 1}
    site.produce([json.dumps({"value": value, "timestamp": at}) for value, at in times.items()], "--json")
    commit(site.bootstrap, site.topic, site.topic, 6)
    site.unsaved(f"topic trim {site.topic} --before-offset 2")
    site.save()
    warned = site.restore(f"--until @{until_ms}")
    assert "1 record dated before" in warned
    assert "--end-offset 0=6" in warned
    site.run(f"record produce {site.copy}", stdin="x")
    assert (site.values(), site.values(group=site.topic)) == ("abcdx", "x")
    site.copy += "-latest"
    site.restore()
    assert site.values() == "cdef"
    for options, values in ((f"0=6 --until @{until_ms}", "abcdef"), ("0=4", "cd")):
        site.copy += "x"
        assert "dated before" not in site.restore(f"--end-offset {options}")
        assert site.values() == values
    for wrong in ("0=7", "1=0", "0=-1"):
        site.restore(f"--end-offset {wrong}", 2)


def test_a_gap_is_named_and_a_new_topic_is_another_history(site):
    site.save()
    site.produce("def")
    site.unsaved(f"topic trim {site.topic} --before-offset 5")
    assert "offsets 3 to 4" in site.save(code=4)
    site.unsaved(f"topic delete {site.topic}")
    site.run(f"topic create {site.topic}")
    site.produce("tuvwxyz")
    until_ms = now_ms()
    site.save(code=4)
    assert f"--point {site.points()[1]['name']}" in site.restore()
    assert site.values() == "tuvwxyz"
    site.copy += "-old"
    advice = f"--point {site.points()[2]['name']}"
    assert f"for the new topic, add {advice}" in site.restore(f"--until @{until_ms}")
    site.copy += "-new"
    site.restore(f"--until @{until_ms} {advice}")
    assert site.values() == "tuvwxyz"


def test_a_timer_fails_once_for_each_gap_but_not_for_a_restore(site):
    site.save("--fail-on-gaps")
    site.produce("def")
    site.unsaved(f"topic trim {site.topic} --before-offset 4")
    site.save("--fail-on-gaps", 4)
    site.unsaved(f"topic delete {site.topic}")
    site.run(f"backup restore --topic {site.topic}")
    site.save("--fail-on-gaps")
    site.unsaved(f"topic delete {site.topic}")
    site.run(f"topic create {site.topic}")
    assert "earlier topic with 2 records" in site.save("--fail-on-gaps", 4)
    site.save("--fail-on-gaps")


def test_a_lost_topic_is_named_once_and_its_command_has_the_store(site, tmp_path_factory):
    save = f"backup create --topic {site.topic}* --store {tmp_path_factory.mktemp('store')}"
    site.run(f"topic create {site.copy}")
    site.run(save)
    site.unsaved(f"topic delete {site.topic}")
    assert "was deleted" not in site.run(f"{save} --exclude {site.topic}")
    assert [f"topic {site.topic} was deleted" in site.run(save) for _ in range(2)] == [True, False]
    site.run(f"topic create {site.topic}")
    assert "backup restore --store file:" in site.run(save, 4)


@pytest.mark.parametrize(("pattern", "code"), [("*", 4), ("-c*", 0)])
def test_a_new_topic_has_a_gap_only_if_an_earlier_run_would_have_selected_it(site, pattern, code):
    site.run(f"backup create --topic {site.topic}{'*' if code else ''}")
    site.run(f"topic create {site.copy}")
    site.run(f"record produce {site.copy}", stdin="x")
    site.unsaved(f"topic trim {site.copy} --before-offset 1")
    site.run(f"backup create --topic {site.topic}{pattern} --fail-on-gaps", code)


@pytest.mark.parametrize("command", ["audit undo last -y", "backup restore"])
def test_an_empty_successor_does_not_replace_the_lost_topic(site, command):
    site.run(f"topic delete {site.topic} -y")
    site.run(f"topic create {site.topic}")
    site.save()
    site.run("backup prune --older-than 1ms -y")
    site.run(f"topic delete {site.topic} -y")
    site.run(command)
    assert site.values(site.topic) == "abc"


def test_a_refused_or_excluded_topic_does_not_block_the_others(site):
    lost, unwanted, unsaved = (f"{site.topic}-{word}" for word in ("lost", "unwanted", "unsaved"))
    site.run(f"topic create {lost} {unwanted} {unsaved}")
    site.run(f"backup create --topic {site.topic}* --exclude *-unsaved")
    assert site.points()[0]["topics"] == [site.topic, lost, unwanted]
    site.unsaved(f"topic delete {lost} {unwanted}")
    assert f"topic {site.topic} is not restored" in site.run("backup restore --exclude *-unwanted --dry-run", 5)
    assert json.loads(site.run("backup restore --dry-run --exit-code -o json", 5))["title"] == "restore 2 of 3 topics"
    for selection in "-y", f"--topic {site.topic}*":
        assert "--allow restore-refused" in site.run(f"backup restore {selection}", 5)
    partly = "backup restore --exclude *-unwanted --allow restore-refused -o json"
    [refusal] = json.loads(site.run(partly))["remaining"]
    assert refusal["fields"] == {"topic": site.topic}
    assert site.run(f"topic list {site.topic}-* -o name").split() == [lost, unsaved]
    site.run("backup restore --exclude *-unwanted", 5)
    site.run("backup restore --exclude *", 1)
    site.run(f"backup restore --topic {site.topic} --topic {unwanted} --allow restore-refused")


def test_the_deletion_of_a_user_who_sees_few_topics_hides_no_topic():
    points = [{"deletion": "", "cluster_topics": ["a", "b"]}, {"deletion": "label", "cluster_topics": ["b", "c"]}]
    assert existing_topics(points) == {"a", "b", "c"}


def test_a_log_with_another_last_batch_is_saved_anew(site):
    site.save()
    [path] = site.objects("indexes")
    index = json.loads(gzip.decompress(path.read_bytes()))
    index["topics"][site.topic]["partitions"][0]["last_crc"] ^= 1
    path.write_bytes(gzip.compress(json.dumps(index).encode()))
    site.produce("d")
    assert "truncated or replaced" in site.save(code=4)


def test_a_compacted_topic_is_fetched_anew_when_a_tombstone_may_have_expired(site):
    settings = "cleanup.policy=compact delete.retention.ms=1 message.timestamp.type=LogAppendTime"
    site.run(f"config set --topic {site.topic} {settings} -y --allow keyless-records")
    site.save()
    site.produce("d", "--key k")
    site.save()
    assert all(point["added_bytes"] == point["size_bytes"] for point in site.points())
    site.restore()
    assert read_topic(site.bootstrap, site.copy) == read_topic(site.bootstrap, site.topic)
    [described] = json.loads(site.run(f"topic describe {site.copy} -o json"))["topics"]
    assert described["configs"] == dict(setting.split("=") for setting in settings.split())


@pytest.mark.parametrize("folder", ["data", "indexes", "points"])
@pytest.mark.parametrize("harm", ["changed", "missing"])
def test_a_damaged_object_is_named(site, folder, harm):
    site.save()
    site.produce("d")
    site.save()
    path = site.objects(folder)[0 if folder == "data" else -1]
    data = bytearray(path.read_bytes())
    data[-6] ^= 1
    path.write_bytes(data) if harm == "changed" else path.unlink()
    code = int((folder, harm) != ("points", "missing"))  # which a killed run leaves too
    assert path.name in site.run("backup verify", code)
    is_refused = (folder, harm) == ("data", "missing")  # a changed object is found only when it is read
    assert path.name in site.restore(code=5 if is_refused else code)
    if folder == "data":
        assert path.name in site.restore("--skip-damaged", 4)
        assert site.values() == "d"
        site.run(f"topic delete {site.topic} -y")
        site.run("audit undo last -y")
        assert site.values(site.topic) == "abcd"


def test_read_last_reads_new_objects_and_checks_the_size_of_old_objects(site):
    site.save()
    [path], verify = site.objects("data"), "backup verify --read-last 2d"
    path.write_bytes(path.read_bytes()[::-1])
    assert "wrong checksum" in site.run(verify, 1)
    os.utime(path, (0, 0))
    assert "were not read" in site.run(verify)
    site.run("backup verify", 1)
    os.truncate(path, 1)
    os.utime(path, (0, 0))
    assert "too short" in site.run(verify, 1)


@pytest.mark.parametrize("folder", ["extents/a", "extents/b", "extents"])
def test_the_next_point_does_not_need_a_damaged_list(site, folder):
    site.save()
    for path in site.objects(folder):
        path.write_text("x")
    assert "is damaged" in site.save()
    faults = json.loads(site.run("backup verify -o json", 1))["faults"]
    assert {point for fault in faults for point in fault["points"]} == {site.points()[0]["name"]}
    site.restore()
    assert site.values() == "abc"


def test_a_newer_format_is_refused(site):
    site.save()
    site.objects("points")[0].write_bytes(gzip.compress(b'{"logctl_backup": 3}'))
    assert "format version 3" in site.run("backup prune --older-than 1ms -y", 1)


def test_both_directions_survive_a_kill(site):
    site.save()
    for letter in "defghijklm":
        site.produce(letter * 20)
    commit(site.bootstrap, site.topic, site.topic, 200)
    run_killed(None, "logctl.tier.folder_store:FolderStore.put", 1, "backup", "create", "--topic", site.topic)
    assert "verified 1 point" in site.run("backup verify")
    site.save()
    wanted = site.values(site.topic)
    restore = "backup", "restore", "--topic", site.topic, "--as", site.copy
    run_killed(None, "logctl.admin.restoring.writer:PartitionAppender.append", 8, *restore)
    assert 0 < len(site.values()) < len(wanted)
    site.produce("z")
    site.save()
    site.restore()
    assert (site.values(), site.values(group=site.topic)) == (wanted, "mmm")


def test_a_restore_never_writes_among_other_records(site):
    site.save()
    site.run(f"backup restore --topic {site.topic}", 5)
    site.restore()
    assert "already restored" in site.restore()
    site.produce("d")
    site.save()
    site.restore(code=5)
    assert site.values() == "abc"


def test_prune_spares_needed_and_foreign_objects_and_a_running_backup(site):
    site.save()
    site.save("--full")
    site.save()
    first, needed = site.objects("data")
    names = "notes.txt", "20200101T000000.000Z-00000000-0.log", "20200101T000000.000Z-11111111-0.log"
    foreign, abandoned, running = (first.with_name(name) for name in names)
    for path in (foreign, abandoned, running):
        path.write_text("x")
    for path in (foreign, abandoned, needed):
        os.utime(path, (0, 0))
    site.run(f"backup prune --older-than 1ms -y --store {site.store}")
    assert set(site.objects("data")) == {needed, foreign, running}
    assert "verified 1 point" in site.run("backup verify")


def test_a_run_whose_base_is_pruned_meanwhile_leaves_no_point(site, monkeypatch):
    site.save()
    [base], put = site.objects("points"), BackupStore._put
    monkeypatch.setattr(BackupStore, "_put", lambda *arguments: (base.unlink(missing_ok=True), put(*arguments)))
    assert "pruned meanwhile" in site.save(code=1)
    assert site.points() == []


def test_a_point_without_a_named_topic_is_incomplete(site):
    assert "topic absent is not saved" in site.save("--topic absent", 4)
    assert "no complete point" in site.run("backup verify --max-age 1h", 1)


def test_schema_ids_keep_their_meaning(site):
    with running_registry() as source, running_registry() as empty, running_registry() as other:
        schema_id = source.register("orders-value", avro_record("id"))
        assert other.register("other-value", avro_record("other")) == schema_id
        site.produce([framed(schema_id)])
        site.save(f"--registry {source.url}")
        assert "--no-schemas" in site.restore(code=2)
        assert "conflict" in site.restore(f"--registry {other.url}", 1)
        site.restore(f"--registry {empty.url}")
        assert empty.get(f"/schemas/ids/{schema_id}") == source.get(f"/schemas/ids/{schema_id}")
    assert site.values() == "abc" + framed(schema_id)


def framed(schema_id):
    return schema_id.to_bytes(5).decode() + "x"


def test_only_needed_schemas_are_imported_and_a_deleted_version_is_not_the_latest(site):
    with running_registry() as live, running_registry() as empty:
        live.call("PUT", "/config", {"compatibility": "NONE"})
        subject = f"{site.topic}-value"
        live.register("colour", {"type": "enum", "name": "Colour", "symbols": ["RED"]})
        first_id = live.register(subject, avro_record("id"))
        schema = {"type": "record", "name": "Bad", "fields": [{"name": "colour", "type": "Colour"}]}
        bad_id = live.register(subject, schema, references=[("Colour", "colour", 1)])
        live.register("other-value", avro_record("id"))
        for value in ("plain", framed(bad_id), framed(first_id)):
            site.produce([value])
            site.save(f"--registry {live.url}")
        for query in ("", "?permanent=true"):
            live.call("DELETE", f"/subjects/{subject}/versions/2{query}")

        def versions_after(registry, point):
            site.copy += "x"
            site.restore(f"-y --registry {registry.url} --point {site.points()[point]['name']}")
            return [registry.get(f"/subjects/{subject}/versions{query}") for query in ("", "?deleted=true")]

        assert versions_after(live, 0) == [[1], [1]]
        assert versions_after(live, 1) == [[1], [1, 2]]
        assert "Bad" in live.get(f"/schemas/ids/{bad_id}")["schema"]
        assert versions_after(empty, 1) == [[2], [2]]
        assert versions_after(empty, 2) == [[1, 2], [1, 2]]
        assert set(empty.get("/subjects")) == {"colour", subject}


def test_old_records_do_not_expire_and_rules_bind_the_result(site):
    site.produce("d", "--timestamp 1000 --allow copies-expire")
    commit(site.bootstrap, site.topic, site.topic, 1)
    site.save()
    site.rules.write_text(f"""
protected: [{{groups: [{site.topic}], topics: ['{site.topic}*'], message: Ask.}}]
topics: [{{require: "topic.retention_ms <= to_ms('30d')", message: Too long.}}]""")
    assert "Too long." in site.restore("--no-groups", 5)
    assert f"group {site.topic} is protected" in site.restore("--config retention.ms=1d", 5)
    assert "at once" in site.restore("--no-groups --config retention.ms=1d --dry-run")
    assert "keeps records for 1 d" in site.restore("--no-groups --config retention.ms=1d --dry-run")
    site.run(f"backup prune --point {site.points()[0]['name']} -y", 5)
    site.restore("--override-rules accident")
    [described] = json.loads(site.run(f"topic describe {site.copy} -o json"))["topics"]
    assert int(described["configs"]["retention.ms"]) > now_ms()


def test_a_deletion_is_saved_first_and_can_be_undone(site):
    commit(site.bootstrap, site.topic, site.topic, 2)
    assert " B) in file:" in site.run(f"topic delete {site.topic} --dry-run")
    (site.store / "data").write_text("no folder")
    assert "LOGCTL_BACKUP=off" in site.run(f"topic delete {site.topic} -y", 1)
    (site.store / "data").unlink()
    site.run(f"topic trim {site.topic} --before-offset 1 -y")
    site.run(f"topic delete {site.topic} -y")
    site.run("audit undo last -y")
    assert (site.values(site.topic), site.values(site.topic, site.topic)) == ("bc", "c")
    site.restore(f"--point {site.points()[0]['name']}")
    assert site.values() == "abc"


def test_last_skips_backups_and_until_takes_the_topic_of_its_time(site):
    site.run(f"topic delete {site.topic} -y")
    site.run(f"topic create {site.topic}-other")
    for _ in range(2):
        site.run(f"backup create --topic {site.topic}-other")
    site.run(f"backup prune --point {site.points()[-1]['name']} -y")
    assert f"delete topic {site.topic}-other" in site.run("audit undo last --dry-run")
    site.run(f"backup restore --topic {site.topic}")
    site.produce("de")
    until_ms = now_ms()
    site.produce("x", f"--timestamp {until_ms + 1}")
    site.save()
    site.restore(f"--until @{until_ms}")
    assert site.values() == "abcde"
    assert "these topics stay saved" in site.run("backup prune --older-than 1ms --dry-run")


@pytest.mark.parametrize("is_deleted", [False, True])
def test_an_unfinished_restore_does_not_replace_its_backup(site, is_deleted):
    site.run(f"topic delete {site.topic} -y")
    [path], restore = site.objects("data"), f"backup restore --topic {site.topic}"
    data = path.read_bytes()
    path.write_bytes(data[::-1])
    site.run(restore, 1)
    path.write_bytes(data)
    assert "unfinished restore" in site.save()
    site.run("backup prune --older-than 1ms -y")
    if is_deleted:
        site.run(f"topic delete {site.topic} -y")
    assert "restored 3 records" in site.run(restore)
    assert "unfinished restore" not in site.save()
    assert "already restored" in site.run(restore)
    site.run(f"{restore} --end-offset 0=1", 5)


def test_until_warns_of_old_event_times_and_of_an_empty_result(site):
    old = f"--timestamp {now_ms() - 3_600_000}"
    site.produce("d", old)
    site.save()
    for options in ("", old):
        base, until_ms = site.points()[-1]["name"], now_ms()
        site.produce("x", options)
        site.save("--full")
        assert (f"--point {base} without" in site.restore(f"--until @{until_ms} --dry-run")) == bool(options)
    assert "restored topic is empty" in site.restore("--until 2020-01-01T00:00:00Z --dry-run")


def test_records_that_streams_has_purged_are_no_gap(site):
    application, site.topic = site.topic, f"{site.topic}-counts-repartition"
    site.run(f"topic create {site.topic} --config retention.ms=-1")
    site.save()
    for end in (2, 4):
        site.produce("ab")
        commit(site.bootstrap, application, site.topic, 2)
        site.unsaved(f"topic trim {site.topic} --before-offset {end}")
        site.save(code=4 if end == 4 else 0)


@pytest.mark.parametrize(("runs", "overdue"), [("abcx a", "bc"), ("b a", ""), ("b b a", "b"), ("abc abc", "")])
def test_max_age_applies_to_each_regularly_saved_topic(runs, overdue):
    common = {"cluster_id": "", "deletion": "", "cluster_topics": list("abc")}
    points = [
        {**common, "id": new_point_id(time_ms), "topics": dict.fromkeys(names)}
        for time_ms, names in enumerate(runs.split())
    ]
    assert overdue_topics(points, len(points) - 1) == list(overdue)


def test_a_refused_undo_names_the_saved_point(site):
    site.run(f"topic trim {site.topic} --before-offset 1 -y")
    assert f"--point {site.points()[-1]['name']} --as" in site.run("audit undo last -y", 1)
    site.run(f"topic delete {site.topic} -y")
    site.run(f"topic create {site.topic}", env={"XDG_STATE_HOME": str(site.store.with_name("elsewhere"))})
    assert f"--point {site.points()[-1]['name']} --replace" in site.run("audit undo last -y", 9)


def test_verify_advises_a_full_backup_only_until_there_is_one(site):
    site.save()
    site.objects("data")[0].unlink()
    assert "--full" in site.run("backup verify", 1)
    site.save("--full")
    advice = site.run("backup verify", 1)
    assert ("--full" in advice, "prune --point" in advice) == (False, True)


def test_a_repeated_restore_refuses_other_settings_and_a_trimmed_topic(site):
    site.save()
    site.restore("--config retention.ms=1d")
    assert "already restored" in site.restore("--config retention.ms=1d")
    assert "config set" in site.restore("--config retention.ms=2d", 5)
    site.unsaved(f"topic trim {site.copy} --before-offset 3")
    assert "been trimmed" in site.restore(code=5)


def test_an_open_transaction_is_named_and_stops_a_deletion(site):
    with closing(Logctl.producer(site.bootstrap, site.topic, 600_000)) as producer:
        producer.init()
        producer.begin()
        producer.send(site.topic, 0, "x")
        assert "from offset 3 on are not saved" in site.save("--no-fail-on-gaps")
        assert "open transaction" in site.save("--timeout 2s", 4)
        first, second = (json.loads(gzip.decompress(path.read_bytes())) for path in site.objects("points"))
        assert first["held_back"] == second["held_back"]
        assert overdue_partitions([first, second], site.points()[0]["time_ms"]) == [f"{site.topic}:0"]
        assert overdue_partitions([first, second], first["held_back"][0]["since_ms"]) == []
        refusal = site.run(f"topic delete {site.topic} -y --timeout 3s", 1)
        assert refusal.index("open transaction") < refusal.index("txn list") < refusal.index("LOGCTL_BACKUP=off")
        producer.commit()
    commit(site.bootstrap, site.topic, site.topic, 1)
    site.run(f"topic delete {site.topic} -y")
    assert "exactly-once" in site.restore()
    assert site.values() == "abcx"


def test_a_share_group_continues_and_a_group_with_members_is_refused(site):
    share = f"{site.topic}-workers"
    site.unsaved(f"topic trim {site.topic} --before-offset 1")
    with Client(parse_addresses(site.bootstrap)) as client:
        starts = {share: {(site.topic, 0): OffsetAndMetadata(2)}}
        commit_offsets(Cluster(client), starts, {}, Deadline(60), shares={share})
    commit(site.bootstrap, site.topic, site.topic, 1)
    site.save()
    with closing(Consumer({"bootstrap.servers": site.bootstrap, "group.id": site.topic})) as member:
        member.subscribe([site.topic])
        assert member.poll(60).value() == b"b"
        assert "while consumers are running" in site.restore(code=5)
    assert "2 groups" in site.restore()
    assert site.run(f"record consume {site.copy} --share-group {share} -n 1 --follow").startswith("c\n")


def test_python_and_playbooks_have_the_commands_and_a_rollback_restores_a_deletion(site, tmp_path):
    with api.connect(context="site") as admin:
        admin.backup.create(topic=[site.topic]).apply()
    steps = [
        {"check": "backup_points[0].records == 3", "otherwise": "there is no backup"},
        {"change": "backup restore", "with": {"topics": [site.topic], "name": site.copy}},
    ]
    for listed in (steps, [{"change": "topic delete", "with": {"topics": [site.topic]}}]):
        (tmp_path / "drill.yaml").write_text(json.dumps({"name": "drill", "description": "Drill.", "steps": listed}))
        site.run(f"playbook run {tmp_path / 'drill.yaml'} -y")
    site.run("playbook rollback last -y")
    assert site.values() == site.values(site.topic) == "abc"


def test_acls_are_restored_only_on_request(tmp_path):
    authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    with running_node(tmp_path, {"authorizer.class.name": authorizer, "super.users": "User:ANONYMOUS"}) as node:

        def run(line):
            done = run_in_process(*line.split(), bootstrap=node.address)
            assert done.code == 0, done
            return done.out

        acl = "--allow-principal User:ann --operation read --topic orders -y"
        for line in (
            "topic create orders",
            f"acl grant {acl}",
            f"backup create --store {tmp_path}",
            f"acl revoke {acl}",
        ):
            run(line)
        run(f"backup restore --store {tmp_path} --as copy")
        assert "User:ann" not in run("acl list")
        run(f"backup restore --store {tmp_path} --as copy --acls -y")
        assert "User:ann" in run("acl list")


@pytest.mark.parametrize("has_other_topic", [False, True])
def test_the_commands_of_an_erasure_remove_the_value_from_the_store(site, has_other_topic):
    topic = f"{site.topic}-people"
    regular = f"backup create --topic {topic} --topic {site.topic if has_other_topic else topic}"
    site.run(f"topic create {topic} --config cleanup.policy=compact")
    site.run(f"record produce {topic} -K :", stdin="ann:Rosenweg\nbob:Gasse\n")
    site.run(regular)
    report = site.run(f"playbook run erase-key -p topic={topic} -p key=ann -y")
    [prune] = re.findall(r"`logctl (backup (?:create|prune) .*?)`", report)
    site.run(regular)
    assert "last backup" not in site.run(f"{prune} -y")
    saved = b"".join(path.read_bytes() for path in site.objects("data"))
    assert (b"Rosenweg" in saved, b"Gasse" in saved) == (False, True)


def test_the_result_says_that_hidden_groups_and_topics_are_left_out(tmp_path):
    authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    settings = {"authorizer.class.name": authorizer, "allow.everyone.if.no.acl.found": "true"}
    with running_node(tmp_path, settings) as node:

        def run(line):
            done = run_in_process(*line.split(), bootstrap=node.address)
            assert done.code == 0, done
            return done.out + done.err

        def hidden(options=""):
            return re.findall(r"(\w+) that are hidden", run(f"backup create --store {tmp_path} {options}"))

        run("topic create orders")
        assert hidden() == []
        run(f"acl grant {FIRST_ACL} --principal User:other --operation all --group * -y")
        assert hidden() == ["groups"]
        run(f"acl grant {FIRST_ACL} --principal User:ANONYMOUS --operation all --topic orders -y")
        run(f"acl grant {FIRST_ACL} --principal User:other --operation all --topic * -y")
        assert (hidden(), hidden("--topic orders")) == (["topics", "groups"], ["groups"])
