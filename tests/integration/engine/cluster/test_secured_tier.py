"""Tiered storage on nodes that log in to each other and check every request."""

from support.clusters.data_folder import data_folder
from support.clusters.tier import TIERED_TOPIC, numbered, tier_settings
from support.waiting import settles


def test_a_new_leader_serves_the_records_that_it_has_never_copied(tmp_path):
    settings = [word for pair in tier_settings(tmp_path / "bucket").items() for word in ("-c", "=".join(pair))]
    configs = [word for pair in TIERED_TOPIC.items() for word in ("--config", "=".join(pair))]
    with data_folder(tmp_path / "secured") as folder:

        def local_segments(node_id):
            return sorted(int(path.stem) for path in folder.path.glob(f"node-{node_id}/orders-0/*.log"))

        folder.up("--nodes", 2, "--secure", *settings)
        folder.admin("topic", "create", "orders", "--replica-assignment", "1", *configs)
        lines = [b"".join(value + b"\n" for value in numbered(10, first)) for first in range(0, 40, 10)]
        for ten in lines:
            folder.admin("record", "produce", "orders", stdin=ten)
        settles(lambda: len(local_segments(1)), 1)
        folder.admin("reassign", "move", "orders:0", "--to", "2", "-y")
        assert "orders-0 restarts at offset" in folder.log(2)
        assert folder.admin("record", "consume", "orders").out.encode() == b"".join(lines)
