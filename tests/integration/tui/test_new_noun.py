"""A new noun is a catalogue file and a view: the shell, the dashboard and playbooks all show its rows."""

from __future__ import annotations

import json
import subprocess
import sys

import pytest
from support.clusters.node import running_node
from support.dashboard import dashboard

from logctl.admin import catalogue
from logctl.tui import screens
from logctl.tui.views import VIEWS, ViewEntry

CATALOGUE_FILE = '''
"""Show the endpoints of brokers."""
from __future__ import annotations
from typing import Annotated, TypedDict
from logctl.admin.catalogue.read_registry import RowsFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.listings.columns import plain
from logctl.admin.listings.listing import Listing, OfCluster

class Endpoint(TypedDict):
    name: str

LISTED = Listing("endpoints", Endpoint, [plain("ENDPOINT", "name")], also=OfCluster)

@read(LISTED, fact=RowsFact("endpoints", Endpoint))
def list_(session, *, scheme: Annotated[str, Argument("The URL scheme.")] = "kafka"):
    """List the endpoints."""
    brokers = session.cluster.refresh(session.deadline).brokers.values()
    return LISTED.view([{"name": f"{scheme}://{broker.address}"} for broker in brokers])
'''
VIEW_FILE = """
from logctl.tui.read_view import ReadView

class VIEW(ReadView):
    name = "endpoints"
    title = "Endpoints"
    read = "endpoint list"
"""
PLAYBOOK = """
name: first-endpoint
description: Report the first endpoint.
steps:
  - tell: "found ${endpoints[0].name}"
"""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as running:
        yield running


@pytest.fixture
def folder(tmp_path):
    for package, text in (("catalogue", CATALOGUE_FILE), ("screens", VIEW_FILE)):
        (tmp_path / package).mkdir()
        (tmp_path / package / "endpoint.py").write_text(text)
    return tmp_path


def logctl(folder, *arguments: str) -> str:
    """The output of a command in a new interpreter whose catalogue includes the folder."""
    program = (
        f"from logctl.admin import catalogue; catalogue.__path__.append({str(folder / 'catalogue')!r})\n"
        "from logctl.cli.main import main; raise SystemExit(main())"
    )
    done = subprocess.run([sys.executable, "-c", program, *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


def test_the_read_is_a_command(node, folder):
    document = json.loads(logctl(folder, "endpoint", "list", "--scheme", "tcp", "-b", node.address, "-o", "json"))
    assert document["endpoints"] == [{"name": f"tcp://{node.address}"}]
    assert document["cluster_id"]


def test_the_read_is_a_playbook_fact(node, folder):
    path = folder / "first-endpoint.yaml"
    path.write_text(PLAYBOOK)
    assert f"found kafka://{node.address}" in logctl(folder, "playbook", "run", str(path), "-b", node.address, "-y")


def test_the_read_gives_the_rows_of_a_view(node, folder, monkeypatch):
    monkeypatch.setattr(catalogue, "__path__", [*catalogue.__path__, str(folder / "catalogue")])
    monkeypatch.setattr(screens, "__path__", [*screens.__path__, str(folder / "screens")])
    monkeypatch.setitem(VIEWS, "endpoints", ViewEntry("endpoint", (), "Endpoints of the brokers."))
    with dashboard(node.address, "endpoints") as dash:
        assert "ENDPOINT" in dash.wait_for(f"kafka://{node.address}")
