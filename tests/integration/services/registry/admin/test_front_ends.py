"""Subjects in the dashboard and in playbooks."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.clusters.node import running_node
from support.clusters.subjects import logctl, order_file
from support.dashboard import dashboard

PLAYBOOK = """\
name: publish-order
description: Register the order schema.
steps:
  - change: schema compatibility
    with: {level: FULL, subjects: [orders-value]}
  - change: schema register
    with: {subject: orders-value, file: order.avsc}
  - check: subjects.exists(s, s.name == "orders-value")
"""
SUBJECT = "[red]orders, eu"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as running:
        yield running


def test_a_playbook_registers_a_schema_once(node, registry, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    order_file(tmp_path, id="int")
    Path("publish-order.yaml").write_text(PLAYBOOK)
    for _ in range(2):
        logctl("playbook", "run", "./publish-order.yaml", "-b", node.address, "-y", "--timeout", "60s")
        assert registry.get("/subjects/orders-value/versions") == [1]
    assert registry.get("/config/orders-value")["compatibilityLevel"] == "FULL"


def test_the_dashboard_says_when_no_registry_is_known(node):
    with dashboard(node.address, "subjects", size=(80, 24)) as dash:
        dash.wait_for("no schema registry is known")
        dash.wait_for("schema.registry.url")


def test_the_dashboard_shows_schemas_and_diffs_and_deletes_a_version(node, registry, tmp_path):
    for kind in ("int", "long"):
        registry.register(SUBJECT, order_file(tmp_path, id=kind).read_text())
    given = [f"schema.registry.url={registry.url}"]
    with dashboard(node.address, "subjects", size=(140, 40), properties=given) as dash:
        dash.wait_for(f"{SUBJECT}  version 2")
        dash.wait_for("compatibility BACKWARD (global)")
        dash.wait_for('{"name": "id", "type": "long"}')
        dash.press("enter")
        dash.wait_for("changes since version 1")
        dash.wait_for('-    {"name": "id", "type": "int"}')
        dash.press("=")
        dash.wait_for("version 1 to 2")
        dash.press("escape")
        dash.wait_until_gone("version 1 to 2")
        dash.press("ctrl+d")
        dash.wait_for(f"--registry {registry.url}")
        dash.press("enter")
        dash.wait_for(f"soft-delete version 2 of subject {SUBJECT}")
        dash.wait_for("disruptive, can be undone")
        dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_until(lambda: registry.get("/schemas")[-1]["version"] == 1, "the deletion")
