"""A real node creates its flush journal under many small batches, and replays the journal after a kill."""

from __future__ import annotations

from support.clusters.flush_journal import PARTITIONS, end_offsets, kill_and_cut_segments, produce_until_journalled
from support.clusters.node import Node
from support.ports import free_port

from logctl.engine.log.journal_files import FOLDER


def test_a_start_restores_the_batches_that_only_the_journal_has(tmp_path):
    with Node(tmp_path, free_port(), {"num.partitions": str(PARTITIONS)}) as node:
        last_offset = produce_until_journalled(node)
        kill_and_cut_segments(node)
        node.start()
        assert end_offsets(node) == {last_offset + 1}

        produce_until_journalled(node)
        node.stop()
        assert not (node.log_dir / FOLDER).exists()
