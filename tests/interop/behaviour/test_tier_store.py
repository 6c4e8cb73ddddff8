"""logctl tier list, restore and verify with a store that the cluster has not written."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from support.command_runner import CommandResult
from support.fakes.made_store import MadeTopic, batch_at, marker_at, value_of

Logctl = Callable[..., CommandResult]


def test_a_topic_is_restored_from_a_store(logctl: Logctl, fresh: Callable[[str], str], tmp_path: Path) -> None:
    made, store = MadeTopic(tmp_path / "store", name := fresh("orders")), ("--tier", str(tmp_path / "store"))
    committed = [batch_at(at, 20, producer_id=7, transactional=True, compression="lz4") for at in range(10, 210, 20)]
    made.put([*committed, marker_at(210, 7, commit=True)])
    assert [topic["name"] for topic in logctl("tier", "list", *store, "-o", "json").json["topics"]] == [name]
    logctl("tier", "restore", name, *store)
    made.put_range(211, 214)
    again = logctl("tier", "restore", name, *store)
    assert "restored 203 records" in again.out + again.err
    expected = [value_of(offset).decode() for offset in range(10, 214) if offset != 210]
    assert logctl("record", "consume", name, "--from", "beginning").out.splitlines() == expected
    assert logctl("tier", "verify", *store, "-o", "json").json["other_folders"] == [made.folder]
