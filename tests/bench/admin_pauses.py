"""How long administration keeps a node with 3,000 topics from answering its other clients.

    .venv/bin/python tests/bench/admin_pauses.py [--program PATH/TO/logctl] [--topics 3000] [--port PORT]

The node has an authorizer and 7,000 partitions with a record in each. Every topic has its own retention, and every
tenth topic is compacted. During an action and for a second afterwards, which includes a check of the cleaner, a second
connection sends one ApiVersions request after the other. A pause is the CPU time of the node's main thread during one
such request, so other load on the machine counts little. Two actions are repeated after a restart, with closed logs.
"""

from __future__ import annotations

import argparse
import multiprocessing
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench import process  # noqa: E402
from bench.brokers import OurNode  # noqa: E402
from bench.scale import kill  # noqa: E402
from bench.wire import Conversation  # noqa: E402
from support.ports import free_port  # noqa: E402

from logctl.engine.controller.image import ResourceType  # noqa: E402
from logctl.wire.messages import create_topics, describe_configs, list_offsets, produce  # noqa: E402
from logctl.wire.messages import incremental_alter_configs as alter  # noqa: E402
from logctl.wire.messages.api_versions import ApiVersionsRequest  # noqa: E402
from logctl.wire.records import NewRecord, build_batch  # noqa: E402

SETTINGS: Final = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "log.flush.policy": "os",
    "log.cleaner.backoff.ms": "900",
}
DAY_MS: Final = 86_400_000
Topics = dict[str, range]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", help="the logctl that runs the node and the commands (default: this checkout's)")
    parser.add_argument("--topics", type=int, default=3000)
    parser.add_argument("--port", type=int, help="of the node (default: a free port)")
    options = parser.parse_args()
    topics = {f"topic-{number}": range((1, 2, 4)[number % 3]) for number in range(options.topics)}
    with tempfile.TemporaryDirectory(prefix="logctl-pauses-") as scratch:
        node = OurNode(Path(scratch), options.port or free_port(), SETTINGS)
        if options.program:
            node.program = (options.program,)
        node.start()
        try:
            fill(node, topics)
            measure_all(node, topics)
        finally:
            kill(node)
    return 0


def measure_all(node: OurNode, topics: Topics) -> None:
    actions: dict[str, Callable[[], None]] = {
        "nothing": lambda: None,
        "a topic's setting": partial(change, node, ResourceType.TOPIC, "topic-0", "retention.ms"),
        "a broker's setting": partial(change, node, ResourceType.BROKER, "1", "log.roll.ms"),
        "a cluster-wide setting": partial(change, node, ResourceType.BROKER, "", "log.retention.bytes"),
        "DescribeConfigs of all topics": partial(describe, node, topics),
        "state export": partial(run, node, "state", "export"),
        "cluster health": partial(run, node, "cluster", "health"),
        "search by time": partial(search, node, topics),
    }
    print(f"{'action':34}{'longest pause, ms':>18}{'CPU in all, ms':>16}")
    for name, action in actions.items():
        measure(node, name, action)
    for name in ("cluster health", "search by time"):
        node.stop()
        node.start()
        measure(node, f"{name} after a restart", actions[name])


def measure(node: OurNode, name: str, action: Callable[[], None]) -> None:
    """Print the longest pause. The action has its own process, so that decoding its responses delays no probe."""
    cpu_ms = partial(process.main_thread_cpu_ms, node.pid)

    def act() -> None:
        action()
        time.sleep(1)

    actor = multiprocessing.get_context("fork").Process(target=act)
    with Conversation(node.address) as line:
        line.ask(ApiVersionsRequest(), 0)
        began_ms, longest_ms = cpu_ms(), 0.0
        actor.start()
        while actor.is_alive():
            before_ms = cpu_ms()
            line.ask(ApiVersionsRequest(), 0)
            longest_ms = max(longest_ms, cpu_ms() - before_ms)
            time.sleep(0.003)
    assert actor.exitcode == 0, f"{name} failed"
    print(f"{name:34}{longest_ms:18.0f}{cpu_ms() - began_ms:16.0f}", flush=True)


def fill(node: OurNode, topics: Topics) -> None:
    new = []
    for number, (name, partitions) in enumerate(topics.items()):
        own = {"retention.ms": str(DAY_MS + number), "cleanup.policy": "delete" if number % 10 else "compact"}
        configs = [create_topics.CreatableTopicConfig(*setting) for setting in own.items()]
        new.append(create_topics.CreatableTopic(name, len(partitions), 1, configs=configs))
    batch = bytes(build_batch([NewRecord(b"key", b"x" * 200, timestamp=int(time.time() * 1000))]))
    data = [
        produce.TopicProduceData(name, partition_data=[produce.PartitionProduceData(one, batch) for one in partitions])
        for name, partitions in topics.items()
    ]
    with Conversation(node.address) as line:
        for first in range(0, len(new), 500):
            line.ask(create_topics.CreateTopicsRequest(topics=new[first : first + 500], timeout_ms=120_000), 4)
        written = line.ask(produce.ProduceRequest(acks=1, timeout_ms=120_000, topic_data=data), 7).responses
    assert not any(one.error_code for topic in written for one in topic.partition_responses)


def change(node: OurNode, kind: ResourceType, name: str, setting: str) -> None:
    resource = alter.AlterConfigsResource(kind, name, [alter.AlterableConfig(name=setting, value=str(2 * DAY_MS))])
    with Conversation(node.address) as line:
        [result] = line.ask(alter.IncrementalAlterConfigsRequest([resource]), 1).responses
    assert not result.error_code, result


def describe(node: OurNode, topics: Topics) -> None:
    resources = [describe_configs.DescribeConfigsResource(ResourceType.TOPIC, name, None) for name in topics]
    request = describe_configs.DescribeConfigsRequest(resources, include_synonyms=True, include_documentation=True)
    with Conversation(node.address) as line:
        assert [one.resource_name for one in line.ask(request, 4).results if one.configs] == list(topics)


def search(node: OurNode, topics: Topics) -> None:
    asked = [
        list_offsets.ListOffsetsTopic(name, [list_offsets.ListOffsetsPartition(one, timestamp=1) for one in partitions])
        for name, partitions in topics.items()
    ]
    with Conversation(node.address) as line:
        found = line.ask(list_offsets.ListOffsetsRequest(topics=asked), 7).topics
    assert {one.offset for topic in found for one in topic.partitions} == {0}


def run(node: OurNode, *words: str) -> None:
    command = [*node.program, *words, "-b", node.address, "--timeout", "5m"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


if __name__ == "__main__":
    sys.exit(main())
