"""A broker whose bootstrap address answers and whose advertised address does not, as behind a forwarded port."""

from __future__ import annotations

import pytest
from support.clusters.engine_matrix import QUICK
from support.clusters.node import running_node
from support.command_runner import run_command
from support.ports import free_port

pytestmark = pytest.mark.xdist_group("advertised")
ADVERTISED = "127.0.0.1:1"


@pytest.fixture(scope="module")
def logctl(tmp_path_factory):
    folder, port = tmp_path_factory.mktemp("forwarded"), free_port()
    settings = {**QUICK, "advertised.listeners": f"PLAINTEXT://{ADVERTISED}"}

    def run(line):
        return run_command(*line.split(), stdin=b"a\n", env={"HOME": str(folder)})

    with running_node(folder, settings, port) as node:
        for line in (
            f"context add direct -b {node.address} --use",
            f"context add mapped -b {node.address} --map-address {ADVERTISED}={node.address}",
            "topic create orders -C mapped",
            "record produce orders -C mapped",
            "group reset billing --topic orders --to-earliest -y -C mapped",
        ):
            assert (result := run(line)).code == 0, result.err
        yield run


@pytest.mark.parametrize(
    "line",
    [
        "cluster health",
        "group list",
        "group lag billing",
        "group describe billing",
        "group reset billing --topic orders --to-latest --dry-run",
        "record consume orders --from-beginning",
        "record produce orders",
        "topic size",
        "topic trim orders --to-latest --dry-run",
        "logdir list",
        "config list --broker 1",
        "node list",
        "txn list",
    ],
)
def test_a_command_names_the_advertised_address_and_the_option_that_cures_it(logctl, line):
    failed = logctl(f"{line} --timeout 1h")
    text = " ".join((failed.out + failed.err).split())
    assert failed.code != 0
    assert f"advertised address {ADVERTISED}: connection refused" in text
    assert "--map-address" in text
    assert (cured := logctl(f"{line} -C mapped")).code == 0, cured.err


def test_health_blames_the_route_and_no_broker(logctl):
    causes = logctl("cluster health -o json").json["clusters"][0]["causes"]
    assert [cause["title"] for cause in causes] == [
        "No advertised address is reachable from here",
        "Not all consumer groups were checked",
    ]


def test_the_doctor_fails_until_the_address_is_mapped(logctl):
    failed = logctl("context test -o json")
    duties = {duty["name"]: duty["possible"] for duty in failed.json["contexts"][0]["duties"]}
    assert (failed.code, duties["topics"], duties["lag"], duties["acls"]) == (4, "yes", "no", "no")
    assert "--map-address" in failed.err
    assert logctl("context test mapped").code == 0
