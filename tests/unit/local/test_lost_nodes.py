"""Which processes count as nodes that run without their log directory, and so may be stopped."""

from pathlib import Path

import pytest
from support.fakes.fixed_results import fix_results

from logctl.common.node_description import LocalNode
from logctl.common.system.process_lock import LOCK
from logctl.local import local_nodes, lost_nodes


@pytest.mark.parametrize(
    ("facts", "is_lost"),
    [
        ({}, True),
        ({"open": LOCK}, True),
        ({"open": "node-3.log"}, False),
        ({"holder": 7}, False),
        ({"folder": "other"}, False),
        ({"root": "."}, False),
    ],
)
def test_a_lost_node_is_of_this_folder_and_holds_another_lock_than_its_directorys(
    tmp_path, monkeypatch, facts, is_lost
):
    """Process 7 of a made-up /proc is node 3. Another root is that of a container."""
    (process := tmp_path / "proc/7").joinpath("fd").mkdir(parents=True)
    log = tmp_path / facts.get("folder", "data") / "node-3.log"
    (process / "cmdline").write_text(f"python\0-m\0logctl.engine\0--quiet\0--node-log={log}\0")
    (process / "root").symlink_to(facts.get("root", "/"))
    (process / "fd/5").symlink_to(facts.get("open", f"{LOCK} (deleted)"))
    monkeypatch.setattr(lost_nodes, "Path", lambda path: tmp_path / Path(path).relative_to("/"))
    fix_results(monkeypatch, lost_nodes, lock_holder=facts.get("holder"))
    assert [(node.node_id, node.pid) for node in lost_nodes.lost_nodes(tmp_path / "data", "c")] == [(3, 7)] * is_lost


@pytest.mark.parametrize(
    ("state", "signs", "runs"),
    [
        (lost_nodes.OFFLINE, {"holds_a_lock": True}, True),
        ("running", {"holds_a_lock": True}, False),
        ("running", {"lock_holder": 7}, True),
        ("running", {"is_apache_process": True}, True),
    ],
)
def test_a_stop_waits_for_the_lock_that_the_node_holds_or_for_its_jvm(monkeypatch, state, signs, runs):
    fix_results(
        monkeypatch, local_nodes, **{"holds_a_lock": False, "lock_holder": None, "is_apache_process": False} | signs
    )
    assert local_nodes._still_runs(LocalNode(1, "c", "/data/node-1", state, 7)) == runs
