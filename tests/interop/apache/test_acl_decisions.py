"""Both engines decide alike about hosts and about rights on the cluster, and `acl explain` says what they do."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest
from support.allowances import FIRST_ACL
from support.clusters.engine_matrix import OUR_SETTINGS
from support.clusters.engines import Node, started
from support.command_runner import CommandResult, run_command
from support.fakes.live_server import Client
from support.shared.acl_consequences import hold_previews_to_decisions

Logctl = Callable[..., CommandResult]
ME = "User:ANONYMOUS"
pytestmark = pytest.mark.xdist_group("acl-decisions")


@pytest.fixture(scope="module", params=["logctl", "apache"])
def node(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp(request.param)
    with started(request.param, folder / "data", {**OUR_SETTINGS, "super.users": "User:root"}) as running:
        yield running


@pytest.fixture(scope="module")
def logctl(node: Node, tmp_path_factory: pytest.TempPathFactory) -> Logctl:
    """Commands of a client at 127.0.0.1 that is no super user, and has every right on the cluster."""
    variables = {"HOME": str(tmp_path_factory.mktemp("home")), "LOGCTL_BOOTSTRAP_SERVER": node.address}

    def run(line: str, code: int = 0, stdin: str = "") -> CommandResult:
        done = run_command(*line.split(), stdin=stdin.encode(), env=variables)
        assert done.code == code, done.err
        return done

    run(f"acl grant {FIRST_ACL} --principal {ME} --operation all --cluster")
    return run


def explained(logctl: Logctl, question: str) -> dict[str, object]:
    return logctl(f"acl explain --principal {ME} {question} -o json").json["explanations"][0]


@pytest.mark.parametrize(
    ("topic", "hosts", "allowed"),
    [
        ("denied-range", f"--deny-principal {ME} --deny-host 127.0.0.0/8", False),
        ("denied-elsewhere", f"--deny-principal {ME} --deny-host 127.0.0.2/31", True),
        ("allowed-range", "--host 127.9.9.9/8", True),
        ("allowed-zeros", "--host 127.000.000.001/32", True),
        ("allowed-ipv6", "--host ::/0", False),
    ],
)
def test_a_range_holds_for_its_addresses(logctl: Logctl, topic: str, hosts: str, allowed: bool) -> None:
    logctl(f"topic create {topic}")
    logctl(f"acl grant {FIRST_ACL} --principal {ME} {hosts} --operation describe --topic {topic} -y")
    assert (topic in logctl("topic list -o name").out.split()) is allowed
    assert explained(logctl, f"--operation describe --topic {topic} --host 127.0.0.1")["allowed"] is allowed
    assert "depends on the client's host" in explained(logctl, f"--operation describe --topic {topic}")["reason"]


def test_the_cluster_refuses_a_malformed_range(logctl: Logctl) -> None:
    document = "acls: [{principal: 'User:a', host: 10.0.0.0/99, resource_type: cluster, operation: all}]"
    assert "INVALID_REQUEST" in logctl("acl import - -y", 1, document).err


@pytest.mark.parametrize("operation", ["create", "delete"])
def test_a_right_on_the_cluster_outweighs_a_denial_on_the_topic(logctl: Logctl, operation: str) -> None:
    topic = f"to-{operation}"
    logctl(f"acl grant {FIRST_ACL} --principal {ME} --operation describe --operation describe-configs --topic {topic}")
    deny = f"acl grant --deny-principal {ME} --operation {operation} --topic {topic} -y"
    logctl(deny, 5)
    denial = logctl(f"{deny} --allow access-kept-by-cluster")
    assert f"stays allowed (by: allow {ME} all on cluster" in denial.err
    assert explained(logctl, f"--operation {operation} --topic {topic}")["allowed"] is True
    logctl(f"topic create {topic}")
    logctl(f"topic delete {topic} -y")


def test_previews_state_what_first_and_last_acls_change(node: Node, logctl: Logctl, tmp_path: Path) -> None:
    """Apache Kafka hides that resources without ACLs are open, so its previews state the changes for both cases."""
    port = int(node.address.rpartition(":")[2])
    with closing(Client(port)) as near, closing(Client(port, source="127.0.0.2")) as far:
        hold_previews_to_decisions(
            lambda *words: logctl(" ".join(words)),
            lambda: logctl("audit list -o name"),
            {(ME, "127.0.0.1"): near, (ME, "127.0.0.2"): far},
            tmp_path,
            range(3, 6),
            is_open=True,
            named=(ME, "User:ann"),
            kinds=("topic", "group"),
        )


def test_the_operator_is_warned_of_losing_the_right_to_change_acls(logctl: Logctl) -> None:
    preview = logctl("acl grant --deny-principal User:* --operation alter --cluster --dry-run -o json", 5).json
    [own] = [row for row in preview["consequences"] if row["kind"] == "operator-locked-out"]
    assert (own["severity"], own["fields"]) == ("warning", {"principal": ME, "locks_out": True})
