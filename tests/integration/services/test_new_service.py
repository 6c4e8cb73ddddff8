"""A new service is new files and one line in the list of services: here a command, a view and a health finding."""

from __future__ import annotations

import json
import os
import subprocess
import sys

import pytest
from support.clusters.node import running_node
from support.syntax_trees import ROOT

PLUGIN = """
from logctl.admin.plugins import Plugin, ServiceCheck, ServiceCommand, ViewEntry

PLUGIN = Plugin(
    commands=(ServiceCommand("beacon", "List beacons.", "Records and services", catalogue=".beacon.catalogue"),),
    views={"beacons": ViewEntry("beacons", (), "The beacon of each broker.")},
    check=ServiceCheck("beacon", "beacon service", ".beacon.health", cause_kinds=("beacon-dark",)),
)
"""
CATALOGUE = '''
"""Show the beacons of brokers."""
from typing import TypedDict
from logctl.admin.catalogue.read_registry import read
from logctl.admin.listings.columns import plain
from logctl.admin.listings.listing import Listing

class Beacon(TypedDict):
    name: str

LISTED = Listing("beacons", Beacon, [plain("BEACON", "name")])

@read(LISTED)
def list_(session):
    """List the beacons."""
    brokers = session.cluster.refresh(session.deadline).brokers.values()
    return LISTED.view([{"name": f"beacon@{broker.address}"} for broker in brokers])
'''
HEALTH = """
from logctl.admin.health.causes.hooks import HealthReader
from logctl.admin.health.causes.model import cause, read_remedy
from logctl.admin.health.findings import HealthFinding, FindingSeverity

def beacon_findings(session, view, *, is_named):
    return [HealthFinding("beacon", FindingSeverity.WARNING, "beacons", "topic beacons is missing")]

def beacon_causes(unexplained):
    for finding in unexplained.take_check("beacon"):
        remedy = read_remedy("list the beacons", ["beacon", "list"])
        yield cause("beacon-dark", "warning", finding.subject, "No beacon", finding.sentence, remedies=[remedy])

HEALTH_READER = HealthReader(beacon_findings, beacon_causes)
"""
VIEW = """
from logctl.tui.read_view import ReadView

class VIEW(ReadView):
    name = "beacons"
    title = "Beacons"
    read = "beacon list"
"""
FILES = {
    "services/beacon/__init__.py": "",
    "services/beacon/plugin.py": PLUGIN,
    "services/beacon/catalogue.py": CATALOGUE,
    "services/beacon/health.py": HEALTH,
    "screens/beacons.py": VIEW,
}
WITH_SERVICE = """
import sys
from logctl import services
from logctl.admin.plugins import SERVICES
from logctl.tui import screens

services.__path__.append("services")
screens.__path__.append("screens")
SERVICES.append("beacon")
"""
"""Stands for copying the files into the package, and for the new line of the list."""
SHELL = "from logctl.cli.main import main; sys.exit(main())"
DASHBOARD = """
from support.dashboard import dashboard

with dashboard(sys.argv[1], "beacons") as dash:
    print(dash.wait_for("beacon@"))
"""


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as node:
        yield node.address


@pytest.fixture
def run(tmp_path):
    """Returns a function that runs a program in a new interpreter with the service, and returns its output."""
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    paths = filter(None, (os.environ.get("PYTHONPATH"), str(ROOT / "tests")))
    env = {**os.environ, "PYTHONPATH": os.pathsep.join(paths)}

    def run_program(program: str, *arguments: str, code: int = 0) -> str:
        command = [sys.executable, "-c", WITH_SERVICE + program, *arguments]
        done = subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True, check=False)
        assert (done.returncode, bool(done.stdout)) == (code, True), done.stderr
        return done.stdout

    return run_program


def test_the_service_has_a_command(address, run):
    document = json.loads(run(SHELL, "beacon", "list", "-b", address, "-o", "json"))
    assert document["beacons"] == [{"name": f"beacon@{address}"}]


def test_the_service_has_a_view(address, run):
    screen = run(DASHBOARD, address)
    assert "BEACON" in screen
    assert f"beacon@{address}" in screen


def test_the_service_has_a_health_finding_with_a_cause(address, run):
    [report] = json.loads(run(SHELL, "cluster", "health", "-b", address, "-o", "json", code=1))["clusters"]
    assert report["checks"][-1] == "beacon"
    assert [finding["subject"] for finding in report["findings"] if finding["check"] == "beacon"] == ["beacons"]
    [cause] = [cause for cause in report["causes"] if cause["kind"] == "beacon-dark"]
    assert [remedy["command"] for remedy in cause["remedies"]] == [f"logctl beacon list -b {address}"]
