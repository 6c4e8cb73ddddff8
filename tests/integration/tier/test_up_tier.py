"""`logctl up --tier` with real nodes."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from support.clusters.node import running_node
from support.clusters.tier import create_tiered, fill_tiered, read_values, stored_files, tier_settings
from support.command_runner import run_command
from support.shared.cli_up_tier import Up, up

from logctl.admin.contexts.session import ClusterTarget, Session, open_session
from logctl.admin.nodes.nodes import list_nodes
from logctl.admin.nodes.shared_settings import inherited_settings, read_shared_settings
from logctl.local import local_nodes, start_options
from logctl.local.reporter import Reporter
from logctl.sandbox.rehearsal.cluster import rehearsed
from logctl.tier import names

__all__ = ["up"]


def test_the_store_is_remembered_and_guarded_and_no_later_start_depends_on_it(up: Up, tmp_path: Path) -> None:
    notes: list[str] = []

    def restart(*options: str) -> str:
        run_command("down", "--data", "data")
        command = [sys.executable, "-m", "logctl", "up", "--data", "data", "--detach", "--port", "0", *options]
        notes.append(subprocess.run(command, check=True, stderr=subprocess.PIPE, text=True).stderr)
        return local_nodes.nodes_in(tmp_path / "data")[0].addresses[0]

    quick = [f"-c{name}={text}" for name, text in tier_settings("").items() if name != names.URL_SETTING]
    restart("--tier", "unused", *quick)
    values = fill_tiered(restart("--tier", "cold"), "orders")
    assert stored_files(tmp_path / "cold", "orders")

    run_command("down", "--data", "data")
    for options in (["--tier", "moved"], ["--unset", names.URL_SETTING], ["-c", f"{names.SWITCH_SETTING}=false"]):
        done = up(*options)
        assert (done.code, "--change-tier" in done.err) == (5, True), done.err
    shutil.move("cold", "moved")
    restart("--tier", "cold")
    assert not (tmp_path / "cold").exists()
    assert ["of tiered storage does not exist" in text for text in notes] == [False, False, True]

    assert read_values(restart("--tier", "moved", "--change-tier"), "orders") == values
    assert start_options.load(tmp_path / "data").settings[names.URL_SETTING] == (tmp_path / "moved").as_uri()


@pytest.mark.filterwarnings("ignore:subprocess .* is still running:ResourceWarning")
def test_a_joining_node_gets_the_store_and_a_rehearsal_gets_its_own(tmp_path: Path) -> None:
    def store_at(session: Session) -> str:
        list_nodes(session.cluster, session.deadline, brief=True)
        return inherited_settings(read_shared_settings(session.cluster, session.deadline), ())[names.URL_SETTING]

    with running_node(tmp_path, tier_settings(tmp_path / "cold")) as node:
        create_tiered(node.address, "orders")
        with open_session(ClusterTarget(node.address), 60) as real:
            assert store_at(real) == (tmp_path / "cold").as_uri()
            with rehearsed(real, Reporter()) as rehearsal:
                assert "/logctl-rehearsal-" in store_at(rehearsal.session)
