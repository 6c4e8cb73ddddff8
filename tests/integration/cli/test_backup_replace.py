"""Restores into a name that exists, against one node."""

from __future__ import annotations

import json
import re
from contextlib import closing

import pytest
from confluent_kafka import Consumer
from support.clients.backups import commit, read_topic, run_killed
from support.shared.record_copies import Stored, write

from logctl.admin.restoring.guard import RestoreGuard
from logctl.client.deadline import now_ms
from logctl.common.errors import OperationFailed
from logctl.services.backup.admin import restore_run


@pytest.fixture
def site(backup_site):
    return backup_site


def recreate(site, values="", options=""):
    """Delete the topic, of which a group has read two records, and return the command that restores it."""
    commit(site.bootstrap, site.topic, site.topic, 2)
    site.run(f"topic delete {site.topic} -y")
    site.run(f"topic create {site.topic} {options}")
    if values:
        site.produce(values, "-p 0 --key k")
    return f"backup restore --topic {site.topic}"


def advised(text):
    return re.search(r"`logctl (backup restore [^`]*--replace[^`]*)`", text)[1] + " -y"


def settings(site):
    return json.loads(site.run(f"topic describe {site.topic} -o json"))["topics"][0]["configs"]


def stop(*arguments, **options):
    raise OperationFailed("stopped")


def test_an_empty_topic_is_filled(site):
    site.run(f"topic alter {site.topic} --partitions 2 --config retention.ms=86400000 -y")
    site.produce("d", "-p 1")
    saved = read_topic(site.bootstrap, site.topic)
    restore = recreate(site, "x", "--config retention.ms=7200000 --config segment.ms=7200000")
    site.unsaved(f"topic trim {site.topic} --before-offset 1")
    assert "replace retention.ms=7200000" in site.run(restore)
    assert (read_topic(site.bootstrap, site.topic), site.values(site.topic, site.topic)) == (saved, "c")
    assert settings(site) == {"retention.ms": "86400000", "segment.ms": "7200000"}
    assert "already restored" in site.run(restore)


@pytest.mark.parametrize("options", ["--config cleanup.policy=compact", "--partitions 2"])
def test_a_used_topic_is_replaced_on_request_and_no_group_skips_a_record(site, options):
    restore, newcomer = recreate(site, "xy", options), f"{site.topic}-new"
    for group in (site.topic, newcomer):
        commit(site.bootstrap, group, site.topic, 2)
    site.save()
    replace = advised(site.run(restore, 5))
    assert "restored 5 records" in site.run(replace)
    assert "already restored" in site.run(replace)
    site.produce("z")
    assert [site.values(site.topic, group) for group in (None, site.topic, newcomer)] == ["abcxyz", "cxyz", "abcxyz"]
    assert (len(read_topic(site.bootstrap, site.topic)), settings(site)) == (1, {})
    site.save()
    site.run("backup verify")


def test_accidental_successors_are_restored_with_commands_that_add_the_earlier_topics(site):
    site.run(f"topic alter {site.topic} --config retention.ms=1d -y")
    for values in ("xy", "z"):
        site.run(f"topic delete {site.topic} -y")
        site.produce(values)
    site.run(f"topic delete {site.topic} -y")
    result = site.run(f"backup restore --topic {site.topic}")
    assert site.values(site.topic) == "z"
    assert result.count("after the previous command") == 1
    for command in re.findall(r"`logctl ([^`]*)`", result):
        site.run(f"{command} -y")
    assert site.values(site.topic) == "abcxyz"


def test_a_successor_that_another_tool_created_is_restored(site, tmp_path, monkeypatch):
    site.run(f"topic alter {site.topic} --config retention.ms=1d -y")
    restore = recreate(site, "x")
    site.run(f"topic delete {site.topic} -y")
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "without-journal"))
    assert "not that of the earlier topic (3 records)" in site.run(f"{restore} -y")
    assert site.values(site.topic) == "x"


def test_the_advised_replacement_names_the_cluster(site):
    site.run(f"topic delete {site.topic} -y")
    write(site.bootstrap, site.topic, [Stored(0, None, b"x")])
    restore, flags = f"backup restore --topic {site.topic}", f"-C site -b {site.bootstrap}"
    for line, code in ((restore, 5), ("audit undo last", 9)):
        assert flags in advised(site.run(f"{line} {flags} -y", code))
    assert flags in advised(site.save(flags))
    assert flags in advised(site.restore(f"--dry-run {flags}").partition("not that of")[2])


def test_a_second_replacement_does_not_warn_of_records_that_it_keeps(site):
    for value in "xy":
        restore = recreate(site, value)
        site.save()
        assert "not that of" not in site.run(f"{restore} --replace -y")
        site.save()
    assert site.values(site.topic) == "abcxy"


def test_a_group_that_got_no_offsets_is_named(site):
    restore = recreate(site, "x")
    commit(site.bootstrap, site.topic, site.topic, 0)
    assert f"logctl group reset {site.topic}" in site.run(f"{restore} --replace --no-groups -y")


def test_until_cuts_only_the_old_records(site):
    site.save()
    until_ms = now_ms()
    for value, time_ms in (("d", until_ms), ("e", until_ms + 1)):
        site.produce(value, f"--timestamp {time_ms}")
    site.run(advised(site.run(f"{recreate(site, 'x')} --until @{until_ms}", 5)))
    assert site.values(site.topic) == "abcdx"


@pytest.mark.parametrize("method", ["RestoreGuard.seal", "TopicJoin.commit", "make_room", "RestoreGuard.open"])
def test_another_machine_finishes_a_killed_replacement(site, tmp_path, method):
    replace = f"{recreate(site, 'xy')} --replace -y"
    run_killed(None, f"{restore_run.__name__}:{method}", 1, *replace.split())
    site.run(replace, env={"XDG_STATE_HOME": str(tmp_path / "elsewhere")})
    assert (site.values(site.topic), site.values(site.topic, site.topic), settings(site)) == ("abcxy", "cxy", {})


@pytest.mark.parametrize(("options", "step"), [("", "open"), ("--partitions 2", "before_creation")])
def test_a_stopped_replacement_is_resumed(site, monkeypatch, options, step):
    replace = f"{recreate(site, 'xy', options)} --replace -y"
    with monkeypatch.context() as patch:
        patch.setattr(RestoreGuard, step, stop)
        assert "audit resume" in site.run(replace, 1)
    site.run("audit resume last -y")
    assert (site.values(site.topic), site.values(site.topic, site.topic)) == ("abcxy", "cxy")


def test_a_restore_that_a_foreign_record_has_stopped_is_finished_without_duplicates(site, monkeypatch):
    restore = recreate(site)
    with monkeypatch.context() as patch:
        patch.setattr(RestoreGuard, "open", stop)
        assert "unfinished restore" in site.run(restore, 1)
    site.run(f"config unset --topic {site.topic} flush.ms -y")
    site.produce("x")
    replace = advised(site.run(restore, 5))
    assert "flush.ms" not in settings(site)
    with monkeypatch.context() as patch:
        patch.setattr(restore_run.TopicJoin, "commit", stop)
        site.run(replace, 1)
    assert "flush.ms" not in settings(site)
    site.run(replace)
    assert (site.values(site.topic), site.values(site.topic, site.topic), settings(site)) == ("abcx", "cx", {})


def test_a_refused_or_unsaved_topic_stays_as_it_is(site, monkeypatch):
    replace, group = f"{recreate(site, 'x')} --replace -y", f"{site.topic}-new"
    client = {"bootstrap.servers": site.bootstrap, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    with closing(Consumer({**client, "group.id": group})) as member:
        member.subscribe([site.topic])
        assert member.poll(60).value() == b"x"
        assert f"{group} while consumers are running" in site.run(replace, 5)
    monkeypatch.setattr(restore_run.TopicJoin, "commit", stop)
    site.run(replace, 1)
    site.rules.write_text(f"protected: [{{topics: [{site.topic}], message: Ask.}}]")
    assert "is protected" in site.run(replace, 5)
    assert (site.values(site.topic), settings(site)) == ("x", {})


def test_the_preview_of_a_copy_names_the_live_groups(site):
    commit(site.bootstrap, site.topic, site.topic, 2)
    site.save()
    assert ["count as lag" in site.restore(f"--dry-run {option}") for option in ("", "--no-groups")] == [True, False]


@pytest.mark.parametrize("partition", [0, 1])
def test_a_merged_topic_is_neither_offered_nor_merged_again(site, partition):
    restore, delete = recreate(site, options=f"--partitions {partition + 1}"), f"topic delete {site.topic} -y"
    site.produce("xy", f"-p {partition}")
    site.run(delete)
    later = f"{restore} --point {site.points()[-1]['name']} --replace -y"
    earlier = advised(site.run(later))
    for command in (earlier, delete):
        site.run(command)
    assert "--replace" not in site.run(restore)
    assert "would reorder or double" in site.run(later, 5)
    site.produce("z")
    site.run(earlier)
    assert (site.values(site.topic), settings(site)) == ("abcxyz", {})
