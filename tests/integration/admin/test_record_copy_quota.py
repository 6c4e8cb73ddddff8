"""`record copy` under a producer quota."""

import os

import pytest
from support.clusters.node import running_node
from support.command_runner import run_command
from support.shared.record_copies import Stored, read, write

from logctl.admin.copying import run

QUOTA_BYTES = 100 << 10


@pytest.mark.parametrize("partitions", [1, 2])
def test_a_round_has_the_records_of_a_few_seconds(partitions, tmp_path, monkeypatch):
    """The quota's window is shortened to two seconds, so that few records exceed it."""
    for kind in ("config", "state", "cache"):
        monkeypatch.setenv(f"XDG_{kind.upper()}_HOME", str(tmp_path / kind))
    records = [Stored(0, b"%d" % number, os.urandom(1000), timestamp=1 + number) for number in range(700)]
    counts, commit = [], run._CopyRun._commit

    def counted_commit(self):
        commit(self)
        counts.append(self._writer.count - sum(counts))

    monkeypatch.setattr(run._CopyRun, "_commit", counted_commit)
    with running_node(tmp_path / "node", {"quota.window.num": "2"}) as node:

        def logctl(line):
            done = run_command(*line.split(), "-b", node.address)
            assert done.code == 0, done.out + done.err

        logctl("topic create source --partitions 1 --config retention.ms=-1")
        logctl(f"topic create target --partitions {partitions} --config retention.ms=-1")
        write(node.address, "source", records, **{"linger.ms": 100})
        logctl(f"quota set --client logctl producer_byte_rate={QUOTA_BYTES} -y")
        logctl("record copy source target -y")
        copies = sorted(read(node.address, "target"), key=lambda record: record.timestamp)
    assert [record._replace(partition=0) for record in copies] == records
    assert max(counts) * 1000 < 5 * QUOTA_BYTES
