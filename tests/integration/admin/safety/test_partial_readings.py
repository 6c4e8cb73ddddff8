"""A reading says what it could not see, and counts only what is on the brokers' disks."""

from contextlib import closing

import pytest
from support.vendors.models import Redpanda
from support.vendors.proxy import RewritingProxy

from logctl.admin.health.checks import find
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


class PlainProxy(RewritingProxy):
    cluster_id = "proxied"

    def on_api_versions(self, request, forward):
        return forward()


def proxy_of(logctl, model):
    return closing(model([int(logctl.bootstrap.rpartition(":")[2])]))


def hang_up(request, forward):
    raise ConnectionResetError


def test_a_bucket_is_no_disk(logctl):
    logctl.write("abc")
    with proxy_of(logctl, Redpanda) as model:
        model.tiered_topics = (logctl.topic,)
        sizes = logctl(f"topic size @ -o json {model.context_options}").json["topics"]
        assert "remote://" not in logctl(f"logdir list {model.context_options}").out
    assert sizes == logctl("topic size @ -o json").json["topics"]


@pytest.mark.parametrize("lists_bucket", [True, False])
def test_empty_directories_of_a_user_without_the_right_are_a_denial(logctl, lists_bucket):
    class WithoutRight(Redpanda):
        may_describe_cluster = False

        def on_metadata(self, request, forward):
            response = super().on_metadata(request, forward)
            response.cluster_authorized_operations = 0
            return response

        def on_describe_log_dirs(self, request, forward):
            response = super().on_describe_log_dirs(request, forward)
            response.results = response.results[: 1 + lists_bucket]
            return response

    with proxy_of(logctl, WithoutRight) as model:
        logctl(f"topic size @ {model.context_options}", code=8)
        logctl(f"logdir list {model.context_options}", code=8)
        [node] = logctl(f"node list -o json {model.context_options}", code=4).json["nodes"]
    assert node["size_bytes"] is None


def test_a_replica_that_is_not_reported_does_not_count_as_empty(logctl):
    def without_replicas(request, forward):
        response = forward()
        response.results[0].topics = []
        return response

    with proxy_of(logctl, PlainProxy) as proxy:
        proxy.on_describe_log_dirs = without_replicas
        [topic] = logctl(f"topic size @ -o json {proxy.context_options}").json["topics"]
        [node] = logctl(f"node list -o json {proxy.context_options}").json["nodes"]
    assert (topic["complete"], node["size_bytes"]) == (False, None)


@pytest.mark.parametrize(
    ("api", "check"),
    [
        ("describe_log_dirs", "full-log-dirs"),
        ("describe_groups", "group-coordinators"),
        ("describe_compaction", "uncompacted-logs"),
    ],
)
def test_a_lost_request_leaves_its_check_unmade_and_the_broker_running(logctl, api, check):
    logctl("group reset @ --topic @ --to-latest -y")
    with proxy_of(logctl, PlainProxy) as proxy, Client(parse_addresses(proxy.context_options.split()[1])) as client:
        setattr(proxy, f"on_{api}", hang_up)
        findings = find(Cluster(client), [check, "missing-brokers"], Deadline(30))
    assert [(finding.check, finding.obstacle is not None) for finding in findings] == [(check, True)]
