"""A compaction trigger by settings and a trim of a compacted topic give the topic its own settings back."""

import pytest
from support.change_laws.operator import Crash

from logctl.admin.compaction import cleaner_settings
from logctl.admin.compaction.cleaner_settings import TEMPORARY, open_triggers
from logctl.admin.configs.changes import alter_settings
from logctl.admin.topics import delete_records
from logctl.client.admin.configs import Entity
from logctl.client.routing import Cluster
from logctl.common.errors import OperationFailed

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]

OWN = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.9", "retention.ms": "86400000"}
TRIGGER = "compact trigger @ -y"
TRIM = "topic trim @:0 --before-offset 1 -y"


@pytest.fixture(autouse=True)
def compacted_topic_without_trigger_request(logctl, monkeypatch):
    """Hide the request that Apache Kafka lacks, and skip the wait for the log cleaner."""
    offers = Cluster.offers
    monkeypatch.setattr(Cluster, "offers", lambda cluster, api: api != "CompactPartitions" and offers(cluster, api))
    monkeypatch.setattr(cleaner_settings, "_wait_for_cleaner", lambda *_: ())
    logctl("config set --topic @ -y " + " ".join(map("=".join, OWN.items())))
    logctl.write("abc")


def kill_with_temporary_settings(logctl, line):
    with pytest.raises(Crash):
        logctl(line, crash_after=3)
    assert logctl.writes[-1] == "IncrementalAlterConfigs"


def test_a_trigger_is_disruptive_and_takes_only_the_named_partitions(logctl):
    [step] = logctl.plan("compact trigger @ --partition 1")["steps"]
    assert (step["risk"], step["arguments"]["places"]) == ("disruptive", [[logctl.topic, 1]])
    assert "no partition 2" in logctl(f"{TRIGGER} --partition 2", code=1).err


@pytest.mark.parametrize("line", [TRIGGER, TRIM])
def test_overrides_return_and_defaults_stay_inherited(logctl, line):
    logctl(line)
    assert logctl.settings() == OWN


@pytest.mark.parametrize(
    ("line", "module", "function", "code"),
    [(TRIGGER, cleaner_settings, "_wait_for_cleaner", 1), (TRIM, delete_records, "delete_records", 4)],
)
def test_settings_return_after_a_failure(logctl, monkeypatch, line, module, function, code):
    def fail(*_):
        raise OperationFailed("the broker has failed")

    monkeypatch.setattr(module, function, fail)
    logctl(line, code)
    assert logctl.settings() == OWN


@pytest.mark.parametrize("repair", ["compact restore -y", TRIGGER])
def test_the_repair_of_a_killed_trigger_keeps_a_later_value(logctl, repair):
    kill_with_temporary_settings(logctl, TRIGGER)
    logctl.plan("compact restore")
    logctl("compact restore another-topic -y")
    assert logctl.settings() == OWN | TEMPORARY
    logctl("config set --topic @ segment.ms=20000 -y")
    logctl(repair)
    assert logctl.settings() == OWN | {"segment.ms": "20000"}
    assert logctl.plan("compact restore")["steps"] == []


def test_a_pattern_that_matches_only_skipped_topics_does_not_mean_every_topic(logctl):
    logctl("group reset @ --topic @ --to-earliest -y")  # creates an internal topic
    kill_with_temporary_settings(logctl, TRIGGER)
    assert logctl.plan("compact restore --matching __consumer*")["steps"] == []
    logctl("compact restore -y")


def test_a_running_trigger_is_open_and_keeps_a_value_set_meanwhile(logctl, monkeypatch):
    def meanwhile(cluster, *arguments):
        assert list(open_triggers(cluster)) == [logctl.topic]
        alter_settings(cluster, {Entity("topic", logctl.topic): {"segment.ms": "20000"}}, arguments[-1], False)
        return ()

    monkeypatch.setattr(cleaner_settings, "_wait_for_cleaner", meanwhile)
    assert "the new value is kept" in logctl(TRIGGER, code=1).err
    assert logctl.settings() == OWN | {"segment.ms": "20000"}


def test_another_machine_recognises_the_values_of_a_killed_trigger(logctl, new_operator):
    kill_with_temporary_settings(logctl, TRIGGER)
    other, rest = new_operator(), {name: OWN[name] for name in OWN.keys() - TEMPORARY.keys()}
    for operator, severity, exported in (logctl, "warning", OWN), (other, "info", rest):
        [health] = operator.run("cluster health -o json").json["clusters"]
        causes = {cause["name"]: cause["severity"] for cause in health["causes"]}
        assert causes[f"change-abandoned topic {logctl.topic}"] == severity
        assert operator(f"state export --topic {logctl.topic} -o json").json["topics"][0]["configs"] == exported
    assert f"compact restore {logctl.topic}" in other("compact restore -y").err
    assert logctl.settings() == OWN | TEMPORARY
    other(f"compact restore {logctl.topic} -y")
    assert logctl.settings() == rest


@pytest.mark.parametrize("line", [TRIGGER, TRIM])
def test_state_files_neither_export_nor_revert_temporary_values(logctl, line):
    exported = logctl("state export --topic @").out
    kill_with_temporary_settings(logctl, line)
    assert logctl("state export --topic @").out == exported
    assert logctl.run("state plan - --delete -o json", stdin=exported.encode()).json["steps"] == []


def test_a_trigger_that_leaves_old_records_fails(logctl):
    logctl("config set --topic @ min.compaction.lag.ms=1d -y")
    logctl.write("aa")
    assert "--allow compaction-waits" in logctl(TRIGGER, code=5).err
    assert "old records remain in partition 0" in logctl(f"{TRIGGER} --allow compaction-waits", code=1).err


def test_a_killed_trim_leaves_no_retention_limit_and_its_repair_keeps_a_later_value(logctl):
    kill_with_temporary_settings(logctl, TRIM)
    unlimited = {"cleanup.policy": "compact,delete", "retention.ms": "-1", "retention.bytes": "-1"}
    assert logctl.settings() == OWN | unlimited
    logctl("config set --topic @ retention.bytes=5000000 -y")
    logctl(TRIM)
    assert logctl.settings() == OWN | {"retention.bytes": "5000000"}


def test_a_backup_saves_the_own_values_in_place_of_a_triggers_values(logctl, tmp_path):
    kill_with_temporary_settings(logctl, TRIGGER)
    (store := tmp_path / "store").mkdir()
    logctl(f"backup create --topic @ --store {store}")
    logctl("topic delete @ -y")
    logctl(f"backup restore --topic @ --store {store} -y")
    assert logctl.settings() == OWN
