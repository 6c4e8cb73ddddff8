"""Commands on the model of Tansu, which calls a topic's settings defaults and closes some connections."""

from contextlib import closing

import pytest
from support.vendors.models import Tansu

from logctl.admin.changes import executor
from logctl.client.admin.partitions import under_way
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

pytestmark = pytest.mark.xdist_group("safety rules")


@pytest.fixture
def tansu(logctl):
    logctl.write("abc")
    logctl("config set --topic @ retention.ms=30d -y")
    with closing(Tansu([int(logctl.bootstrap.rpartition(":")[2])])) as model:
        yield model


def test_an_undo_restores_a_value_that_is_reported_as_a_default(logctl, tansu):
    logctl(f"config set --topic @ retention.ms=1d -y {tansu.context_options}")
    logctl(f"audit undo last -y {tansu.context_options}")
    assert "2592000000" in logctl("config list --topic @").out


def test_an_undo_says_that_the_earlier_value_is_unknown(logctl, tansu, monkeypatch):
    monkeypatch.setattr(executor, "_PROPAGATION_S", 0.01)
    tansu.cluster_id = "unrecognised"
    logctl(f"config set --topic @ retention.ms=1d -y {tansu.context_options}")
    undo = logctl(f"audit undo last -y {tansu.context_options}", code=1)
    assert "cannot be undone: retention.ms is still 86400000" in undo.err


def test_an_export_has_the_settings_of_a_topic(logctl, tansu):
    assert "retention.ms" in logctl(f"state export --topic @ {tansu.context_options}").out


def test_lag_is_shown_without_members(logctl, tansu):
    created = logctl(f"group reset @ --topic @ --to-earliest -y {tansu.context_options}", code=6)
    assert "its result cannot be read" in created.err
    shown = logctl(f"group lag @ {tansu.context_options}", code=4)
    assert "total lag 3" in shown.out
    assert "the broker does not describe the group's members" in shown.out + shown.err
    assert "closes the connection at the DescribeGroups request" in shown.err


@pytest.mark.parametrize("command", ["topic trim @ --to-latest", "topic delete @"])
def test_a_deletion_is_refused_before_its_request(logctl, tansu, command):
    assert "does not offer a working Delete" in logctl(f"{command} -y {tansu.context_options}", code=1).err
    assert tansu.deletions == 0


def test_a_change_without_a_response_is_not_called_accepted(logctl, tansu):
    tansu.cluster_id = "unrecognised"
    trim = logctl(f"topic trim @ --to-latest -y --timeout 1s {tansu.context_options}", code=6)
    assert "accepted" not in trim.err


def test_a_listed_partition_whose_replicas_stay_is_not_being_reassigned(logctl, tansu):
    with Client(parse_addresses(tansu.context_options.removeprefix("-b "))) as client:
        assert under_way(Cluster(client), [(logctl.topic, 0)], Deadline(30)) == {}
