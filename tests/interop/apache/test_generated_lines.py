"""Generated command lines have the same effect through Apache's classes and through logctl's scripts.

A longer run: SCRIPT_LINES_FACTOR=10 pytest --timeout=0 tests/interop/apache/test_generated_lines.py
"""

from __future__ import annotations

import itertools
import json
import os
import re
import shlex
from collections.abc import Callable, Iterator
from contextlib import ExitStack

import pytest
from support.clients.tools import Tools, shared_tools
from support.clusters.engine_matrix import QUICK
from support.clusters.local_cluster import several_up
from support.clusters.scram_node import ScramNode, scram_node
from support.generators.record_scripts import CLASSES
from support.generators.script_effects import Acls, Configs, Offsets, Placement, Scene, Storage
from support.generators.script_lines import USES, generate

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.routing import Cluster

pytestmark = pytest.mark.xdist_group("generated-lines")
FACTOR = int(os.environ.get("SCRIPT_LINES_FACTOR", "1"))
COMPARED = {
    "kafka-acls": (Acls, 70),
    "kafka-configs": (Configs, 27),
    "kafka-consumer-groups": (Offsets, 14),
    "kafka-delete-records": (Offsets, 4),
    "kafka-storage": (Storage, 6),
    "kafka-topics": (Placement, 15),
    "kafka-reassign-partitions": (Placement, 12),
}
REFUSED_ON_PURPOSE = re.compile(
    "can only be used with|not as a pattern|not an IP address or CIDR range|square brackets inside"
    "|no replacement for this|has no setting (producer_byte_rate|SCRAM)|a broker is named twice"
)
"""Lines of which Apache's script drops a part, or stores what can have no effect; the manual lists them."""

NewScene = Callable[[type[Scene]], Scene]


@pytest.fixture(scope="module")
def new_scene(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NewScene]:
    numbers, running = itertools.count(10_000), {}

    def start(several: bool) -> tuple[ScramNode, Cluster]:
        folder = tmp_path_factory.mktemp("nodes")
        if several:
            patient = {**QUICK, "broker.session.timeout.ms": "20000", "controller.quorum.fetch.timeout.ms": "20000"}
            node = ScramNode(stack.enter_context(several_up(folder, patient, 3)), "", folder)
        else:
            node = stack.enter_context(scram_node(folder, {}))
        return node, Cluster(stack.enter_context(Client(parse_addresses(node.address))))

    def prepared(kind: type[Scene]) -> Scene:
        several = kind is Placement
        if several not in running:
            running[several] = start(several)
        scene = kind(*running[several], f"n{next(numbers)}-")
        scene.prepare()
        return scene

    with ExitStack() as stack:
        yield prepared


@pytest.fixture(scope="module")
def apache() -> Tools:
    return shared_tools()


def difference(script: str, words: list[str], new_scene: NewScene, apache: Tools) -> str:
    line, kind = shlex.join(words), COMPARED[script][0]
    scene = new_scene(kind)
    ours = scene.run(script, words)
    found = ours.code, scene.observe(line)
    scene = new_scene(kind)
    if REFUSED_ON_PURPOSE.search(ours.out + ours.err):
        expected, output = (1, scene.observe(line)), "not run: a refusal must change nothing"
    else:
        theirs = apache.run(CLASSES[script], *scene.filled(words))
        expected, output = (min(theirs.code, 1), scene.observe(line)), theirs.stdout + theirs.stderr
    if found == expected:
        return ""
    states = f"{found[1]}\n  {expected[1]}" if kind is not Acls else found[1] ^ expected[1]
    return (
        f"{script} {line}\n  logctl {found[0]} {(ours.out + ours.err)[:200]!r}\n  Apache {expected[0]} {output[:200]!r}"
        f"\n  {'the same state' if found[1] == expected[1] else states}"
    )


@pytest.mark.parametrize("script", COMPARED)
def test_exit_code_and_resulting_cluster_are_apaches(script: str, new_scene: NewScene, apache: Tools) -> None:
    lines = (generate(script, seed) for seed in range(COMPARED[script][1] * FACTOR))
    differences = [found for words in lines if (found := difference(script, words, new_scene, apache))]
    assert not differences, "\n".join(differences)


@pytest.mark.parametrize("script", [script for script in USES if script not in COMPARED])
def test_no_line_ends_in_a_traceback(script: str, new_scene: NewScene) -> None:
    """With LOGCTL_DEBUG an unexpected exception reaches the test."""
    scene = new_scene(Offsets)
    for seed in range(15 * FACTOR):
        done = scene.run(script, words := generate(script, seed), b"key\tvalue\n")
        assert done.code == 0 or (done.code == 1 and done.out + done.err), words


def test_a_dry_run_removes_no_controller(new_scene: NewScene) -> None:
    scene = new_scene(Placement)
    assert "DRY RUN" in scene.script("kafka-metadata-quorum remove-controller -i 3 --dry-run")
    assert "Observer" not in scene.script("kafka-metadata-quorum describe --replication")


def test_an_unknown_broker_is_not_proposed(new_scene: NewScene) -> None:
    topics = '--topics-to-move-json-file FILE:{"topics":[{"topic":"@a"}]}'
    proposal = new_scene(Placement).script(f"kafka-reassign-partitions --generate --broker-list 1,2,9 {topics}")
    assert [set(entry["replicas"]) for entry in json.loads(proposal.splitlines()[-1])["partitions"]] == [{1, 2}] * 2
