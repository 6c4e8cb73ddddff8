"""`node logs` without an inventory reads the log files of local nodes."""

import time
from datetime import UTC, datetime

import pytest
from support.command_runner import run_command

from logctl.local import local_nodes
from logctl.local.node_logs import NodeLogReader


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.setenv("LOGCTL_DATA", str(tmp_path))
    for node_id in (1, 2):
        (tmp_path / f"node-{node_id}").mkdir()
        (tmp_path / f"node-{node_id}" / "meta.properties").write_text(f"node.id={node_id}\ncluster.id=c\n")
        (tmp_path / f"node-{node_id}.log").write_text("".join(f"line {number}\n" for number in range(30_000)))
    return tmp_path


def test_the_last_lines_of_all_nodes_or_of_the_named_node_are_shown(folder):
    assert run_command("node", "logs", "-n", "1").out == "node-1 | line 29999\nnode-2 | line 29999\n"
    whole = run_command("node", "logs", "2", "-n", "99999", "--data", str(folder))
    assert whole.out == (folder / "node-2.log").read_text()


@pytest.mark.parametrize(
    "entry",
    [
        lambda when: f"{when:%Y-%m-%dT%H:%M:%S}.000Z ready",
        lambda when: f'{{"time": "{when:%Y-%m-%dT%H:%M:%S}.000Z", "kind": "ready"}}',
        lambda when: f"[{when.astimezone():%Y-%m-%d %H:%M:%S},000] INFO started",
    ],
)
def test_since_selects_entries_by_their_timestamps(folder, entry):
    old, new = (f"{entry(datetime.fromtimestamp(time.time() - age_s, UTC))}\n\tat a trace\n" for age_s in (7200, 60))
    (folder / "node-1.log").write_text(old + new)
    assert run_command("node", "logs", "1", "--since", "1h").out == new


def test_following_gives_whole_lines_and_continues_in_a_rolled_file(folder):
    path, reader = folder / "node-1.log", NodeLogReader(local_nodes.describe(folder / "node-1"))
    path.write_text("first\nsec")
    assert (reader.last_lines(5), reader.new_lines()) == ("first\n", "")
    path.write_text("first\nsecond\n")
    assert reader.new_lines() == "second\n"
    path.rename(folder / "rolled")
    assert reader.new_lines() == ""
    path.write_text("a longer line in the new file\n")
    assert reader.new_lines() == "a longer line in the new file\n"


def test_an_unknown_node_an_empty_folder_and_a_missing_file_are_reported(folder):
    assert "the local nodes are 1, 2" in run_command("node", "logs", "7").err
    assert "holds no local node" in run_command("node", "logs", "--data", str(folder / "other")).err
    (folder / "node-2.log").unlink()
    done = run_command("node", "logs", "-n", "1")
    assert (done.code, done.out, "cannot read the log of node 2" in done.err) == (4, "node-1 | line 29999\n", True)
