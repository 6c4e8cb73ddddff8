"""logctl tier on clusters without remote storage; tests/integration/tier has the clusters with a store."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from support.command_runner import CommandResult

Logctl = Callable[..., CommandResult]


def test_a_cluster_without_a_store_has_no_tiered_topic(logctl: Logctl, fresh: Callable[[str], str]) -> None:
    logctl("topic", "create", name := fresh("orders"))
    assert logctl("tier", "status", "-o", "json").json["tiers"] == []
    assert "does not use tiered storage" in logctl("tier", "status", name, code=1).err
    assert "no remote storage" in logctl("tier", "enable", name, "--local-retention", "1d", "-y", code=1).err
    disabled = logctl("tier", "disable", name, "--delete")
    assert "does not use tiered storage" in disabled.out + disabled.err
    logctl("config", "set", "--topic", name, "cleanup.policy=compact", "-y")
    assert "is compacted" in logctl("tier", "enable", name, "-y", code=1).err


def test_a_repair_needs_a_tiered_topic_on_a_node_of_logctl(
    logctl: Logctl, fresh: Callable[[str], str], tmp_path: Path
) -> None:
    logctl("topic", "create", name := fresh("orders"))
    assert not logctl("tier", "repair", name, "--tier", str(tmp_path), code=1).out
