"""What a folder remembers of the start of its nodes: merged, dropped, and read from the files of older versions."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from logctl.common.errors import DeadlineExceeded, OperationFailed, UsageError
from logctl.common.files import properties
from logctl.local import local_cluster, start_options
from logctl.local.start_options import StartOptions, remembered_if_started


def test_what_is_given_later_wins_and_the_rest_stays() -> None:
    before = StartOptions(settings={"a": "1", "b": "2"}, of_nodes={4: {"a": "9", "rack": "x"}})
    after = before.with_settings({"a": "3"})
    assert after.settings == {"a": "3", "b": "2"}
    assert after.of(4) == {"a": "3", "b": "2", "rack": "x"}, "for all nodes means also for node 4"
    assert after.without(["b", "rack"]) == StartOptions(settings={"a": "3"})
    with pytest.raises(UsageError, match="--unset c: no such setting is saved in the data folder"):
        before.without(["c"])


def test_they_come_back_as_they_were_and_only_their_owner_reads_them(tmp_path: Path) -> None:
    assert start_options.load(tmp_path) == StartOptions()
    options = StartOptions(24000, "json", "2g", {"ssl.key.password": "hush"}, {4: {"broker.rack": "x"}})
    start_options.save(tmp_path, options)
    assert start_options.load(tmp_path) == options
    assert (tmp_path / start_options.FILE).stat().st_mode & 0o077 == 0
    assert "hush" not in str(options.shown(4))


def test_a_start_that_fails_changes_nothing_but_one_that_takes_long_may_still_succeed(tmp_path: Path) -> None:
    before, after = StartOptions(settings={"a": "1"}), StartOptions(settings={"a": "2"})
    start_options.save(tmp_path, before)
    with remembered_if_started(tmp_path, after):
        assert start_options.load(tmp_path) == after, "known also if this process is killed now"
    start_options.save(tmp_path, before)
    with pytest.raises(OperationFailed), remembered_if_started(tmp_path, after):
        raise OperationFailed("the node ended")
    assert start_options.load(tmp_path) == before
    with pytest.raises(DeadlineExceeded), remembered_if_started(tmp_path, after):
        raise DeadlineExceeded("no answer yet")
    assert start_options.load(tmp_path) == after


def test_settings_of_a_folder_of_an_older_version_are_taken_over(tmp_path: Path) -> None:
    """As release 0.1 wrote it for `--engine apache --heap 512m -c authorizer.class.name=...`."""
    from logctl.local.apache import layout

    member = {"node_id": 1, "port": 9092, "controller_port": 19092, "roles": ["broker", "controller"]}
    said = {
        "cluster_id": "4L6g3nShT-eMCtK--X86sw", "members": [member], "version": "4.3.1", "kafka_home": None,
        "heap": "512m", "settings": {"authorizer.class.name": "org.example.Authorizer"}, "engine": "apache", "form": 1,
    }  # fmt: skip
    path = tmp_path / "apache" / "cluster.json"
    path.parent.mkdir()
    path.write_text(json.dumps(said))
    expected = StartOptions(heap="512m", settings={"authorizer.class.name": "org.example.Authorizer"})
    assert start_options.load(tmp_path) == expected
    made = layout.load(tmp_path)
    assert made is not None
    assert made.version == "4.3.1"
    layout.save(tmp_path, made)
    assert start_options.load(tmp_path) == expected, "also when that file has been written anew"


def test_a_node_that_leaves_is_forgotten(tmp_path: Path) -> None:
    start_options.save(tmp_path, StartOptions(of_nodes={3: {"broker.rack": "x"}, 4: {"broker.rack": "y"}}))
    local_cluster.forget(tmp_path, 4)
    assert start_options.load(tmp_path).of_nodes == {3: {"broker.rack": "x"}}


def test_a_file_that_cannot_be_read_is_reported_and_left_alone(tmp_path: Path) -> None:
    for text in ("{", "[]", "{}", '{"form": 1}'):
        (tmp_path / start_options.FILE).write_text(text)
        with pytest.raises(OperationFailed, match=r"options\.json cannot be read"):
            start_options.load(tmp_path)
        assert (tmp_path / start_options.FILE).read_text() == text


def test_a_value_is_read_from_a_properties_file_as_it_was_written() -> None:
    for value in (r"C:\data", "  two blanks in front", "jörg ключ 🙂", "a\nb"):
        [pair] = properties.parse(f"name={properties.escaped(value)}\n", "a test")
        assert pair.value == value
