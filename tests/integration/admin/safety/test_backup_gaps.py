"""A backup says what it lacks, and a prune removes no more than it is meant to."""

import pytest
from support.clients.backups import read_topic

from logctl.services.backup.admin import copying
from logctl.services.backup.admin.prune import remove_points

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


@pytest.fixture
def store(tmp_path):
    (tmp_path / "store").mkdir()
    return f"--store {tmp_path}/store"


def points(logctl, store, field="name"):
    return [point[field] for point in logctl(f"backup list {store} -o json").json["points"]]


def restored_keys(logctl, store, options="", code=0):
    """Return the key and whether there is a value, for each record that librdkafka reads from a restored copy."""
    logctl(f"backup restore {store} --topic @ --as @-copy {options} -y", code=code)
    return [
        (key.decode(), value is not None) for key, value, *_ in read_topic(logctl.bootstrap, f"{logctl.topic}-copy")[0]
    ]


def test_records_that_expire_between_two_points_fail_one_backup(logctl, store):
    create = f"backup create {store} --topic @"
    logctl.write("ab")
    logctl(create)
    logctl.write("cde")
    logctl("topic trim @:0 --before-offset 4 -y")
    assert "records-unsaved" in logctl(f"{create} -o json", code=4).out
    logctl(f"backup verify {store}", code=4)
    logctl(create)
    logctl(f"backup verify {store}")
    assert points(logctl, store, "state") == ["complete", "gap", "complete"]
    assert restored_keys(logctl, store) == [("e", True)]


def test_an_erased_value_ends_with_the_points_from_before_its_erasure(logctl, store):
    logctl("config set --topic @ cleanup.policy=compact -y")
    logctl.write("ab")
    logctl(f"backup create {store} --topic @")
    [earlier] = points(logctl, store)
    logctl("playbook run erase-key -p topic=@ -p key=a -y")
    logctl(f"backup create {store} --topic @")
    logctl(f"backup prune {store} --point {earlier} -y")
    assert [key for key, has_value in restored_keys(logctl, store) if has_value] == ["b"]


def test_a_prune_spares_the_objects_of_a_running_backup(logctl, store, monkeypatch):
    logctl(f"backup create {store} --topic @")
    logctl(f"backup create {store} --topic @")
    logctl.write("ab")
    oldest, copy = points(logctl, store)[0], copying.RecordCopy.run

    def copy_and_prune(*arguments):
        yield from copy(*arguments)
        assert remove_points(arguments[0]._store, {oldest})

    monkeypatch.setattr(copying.RecordCopy, "run", copy_and_prune)
    logctl(f"backup create {store} --topic @")
    assert oldest not in points(logctl, store)
    assert restored_keys(logctl, store) == [("a", True), ("b", True)]


def test_a_saved_prune_does_not_remove_what_has_become_the_last_backup(logctl, store, tmp_path):
    logctl.write("a")
    for _ in range(2):
        logctl(f"backup create {store} --topic @")
    first, second = points(logctl, store)
    (plan := tmp_path / "plan.json").write_text(logctl(f"backup prune {store} --point {first} --dry-run -o json").out)
    logctl(f"backup prune {store} --point {second} -y")
    logctl(f"backup prune --plan {plan} -y", code=9)
    assert points(logctl, store) == [first]


def test_no_age_removes_the_point_before_an_empty_successor(logctl, new_operator, store):
    (other := new_operator()).write("x")  # so that the last point has records too
    logctl.write("a")
    for _ in range(2):
        logctl(f"backup create {store} --topic @")
    logctl("topic delete @ -y")
    logctl("topic create @ --partitions 2")
    logctl(f"backup create {store} --topic @ --topic {other.topic}", code=4)
    before = points(logctl, store)
    logctl(f"backup prune {store} --older-than 1ms -y")
    assert points(logctl, store) == before[1:]
