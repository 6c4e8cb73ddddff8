"""State files on a cluster that hides or lacks a part of what they cover."""

from __future__ import annotations

import json

from logctl.admin.moves.leftovers import OpenClaim
from logctl.admin.moves.owned_throttles import ThrottleClaim
from logctl.admin.state import replication
from logctl.client.connection.client import Client
from logctl.wire.api import BY_NAME


def test_an_incomplete_export_has_no_scope_in_which_to_delete(logctl, topic):
    done = logctl("state", "export", "--topic", f"{topic}*", "--topic", "absent", "-o", "json")
    assert (done.code, json.loads(done.out)["scope"]) == (4, {})
    assert "no scope for topics" in done.err
    assert logctl("state", "plan", "-", stdin=done.out).code == 0


def test_a_missing_api_names_the_part_of_the_file_to_remove(logctl, monkeypatch):
    versions, key = Client.versions, BY_NAME["DescribeAcls"].key
    monkeypatch.setattr(Client, "versions", lambda *args: {k: v for k, v in versions(*args).items() if k != key})
    assert "remove `scope.acls`" in logctl("state", "plan", "-", stdin="owner: a\nscope: {acls: ['*']}").err


def test_a_throttle_that_an_interrupted_move_left_is_named(logctl, topic, monkeypatch):
    claim = ThrottleClaim(1, {topic: [0]}, {}, {}, plan_id="abc")
    monkeypatch.setattr(replication, "open_claims", lambda *_: [OpenClaim(claim, False, False)])
    done = logctl("state", "apply", "-", "-y", stdin=f"owner: a\ntopics: [{{name: {topic}, replication_factor: 1}}]")
    assert "throttle of plan abc is still set" in done.err
