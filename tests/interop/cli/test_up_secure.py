"""Apache's tools against the nodes of `logctl up --secure`."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.shared.cli_up_secure import Logctl, logctl

from logctl.local import local_nodes
from logctl.local.apache import run_tool

__all__ = ["logctl"]

pytestmark = pytest.mark.filterwarnings("ignore:subprocess .* is still running:ResourceWarning")
"""Nodes outlive the command that has started them."""


def test_apaches_tools_log_in_with_the_properties_of_the_folder(logctl: Logctl, tmp_path: Path) -> None:
    data = tmp_path / "data"
    logctl("up", "--secure", "--detach", "--data", str(data), "--port", "0")
    [address] = local_nodes.nodes_in(data)[0].addresses
    where = "--bootstrap-server", address, "--command-config", f"{data}/tls/admin.properties"
    created = run_tool("org.apache.kafka.tools.TopicCommand", *where, "--create", "--topic", "orders")
    assert created.stdout.strip() == "Created topic orders.", created.stderr
    logctl("down", "--data", str(data))
