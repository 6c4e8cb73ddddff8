"""A partition of `__consumer_offsets` that its leader cannot load is reported."""

from __future__ import annotations

from pathlib import Path

from support.clusters.node import running_node
from support.command_runner import CommandResult, run_command

from logctl.wire.checksum import crc32c
from logctl.wire.offsets_topic import partition_for
from logctl.wire.records import CRC_START, HEADER_BYTES, read_header


def test_health_and_group_lists_name_the_partition(tmp_path: Path) -> None:
    with running_node(tmp_path, {"offsets.topic.num.partitions": "3"}) as node:

        def logctl(line: str) -> CommandResult:
            return run_command(*line.split(), "-b", node.address)

        for line in ("topic create t", "group reset g --topic t --to-earliest -y", "group list"):
            assert logctl(line).code == 0
        node.stop()
        number = partition_for("g", 3)
        [segment] = (node.log_dir / f"__consumer_offsets-{number}").glob("*.log")
        data = bytearray(segment.read_bytes())
        end = read_header(data).length
        data[HEADER_BYTES:end] = b"\xff" * (end - HEADER_BYTES)
        data[CRC_START - 4 : CRC_START] = crc32c(data[CRC_START:end]).to_bytes(4)
        segment.write_bytes(data)
        node.start()

        health, groups = logctl("cluster health -o json"), logctl("group lag --summary --fail-on stopped")
        assert (health.code, groups.code) == (1, 4)
        assert f"1 partition not loaded on broker 1 (some groups have no coordinator): {number}" in health.out
        assert f"not loaded on broker 1: {number}" in groups.err
