"""Completion as the shells request it: words of the commands, and live names from a short-lived cache."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from support.shared.cli_completion import cache, offered

from logctl.cli.completion import complete

__all__ = ["cache"]


def test_words_of_commands_are_offered_with_their_help() -> None:
    assert "topic" in offered("to")
    assert complete.answer(["topic", "cre"]).startswith("create\tCreate topics, and wait")
    assert offered("topic", "") == [name for name in offered("topic", "") if name != "ls"], "hidden ones are not"


def test_options_are_offered_once_a_dash_is_typed() -> None:
    assert "--exclude-internal" in offered("topic", "list", "--ex")
    assert offered("topic", "list", "-o") == ["-o"]
    assert offered("topic", "list", "--", "--ex") == []


def test_plugins_and_log_levels_of_connect_are_offered() -> None:
    assert offered("connect", "plugin", "install", "p") == ["postgres"]
    assert offered("connector", "log-level", "root", "D") == ["DEBUG"]


def test_choices_are_offered_behind_their_option() -> None:
    assert offered("topic", "list", "-o", "") == ["table", "wide", "json", "yaml", "csv", "name"]
    assert offered("topic", "list", "--output=j") == ["--output=json"]


def test_a_word_that_fits_nowhere_offers_nothing() -> None:
    assert offered("nonsense", "") == []
    assert offered("topic", "nonsense-verb", "--partitions", "") == []


FREE = {
    "", "--", "ADDRESS", "AFTER", "AT_MOST", "BATCH_SIZE", "BEFORE", "CAUSE", "DAYS", "DIR", "DURATION", "FACTOR",
    "ADVERTISED", "FILE",
    "HOST", "ID", "INTEGER", "KEY", "KIND", "MEMBER", "N", "NAME", "NEW", "NUMBER", "OFFSET", "PARTITION", "PARTITIONS",
    "PATH", "PATTERN", "PERCENT", "PLACE", "PORT", "POSITION", "PRINCIPAL", "PT", "RATE", "RECORDS", "REGEX",
    "REPLICATION_FACTOR", "RULE", "SHA", "SIZE", "STATE", "STEP", "TEMPLATE", "TEXT", "TIME", "TOKEN", "TOTAL", "URL",
    "EXPRESSION", "TERMS", "JSON", "LINE", "X",
    "OLD", "REASON", "SOURCE", "STATEMENT", "VERSION",
}  # fmt: skip
"""Values that are anything at all, or that the shell completes itself."""


def test_every_value_that_has_a_name_somewhere_is_offered() -> None:
    def values(command: dict[str, Any]) -> Iterator[str | list[str] | None]:
        yield from (one["value"] for one in [*command.get("options", {}).values(), *command.get("arguments", [])])
        for below in command.get("commands", {}).values():
            yield from values(below)

    words = {value for value in values(complete.tree()) if isinstance(value, str)}
    assert words <= FREE | complete._KINDS.keys() | complete._HERE.keys() | {"TITLE", "TITLES"}


def test_an_unreachable_cluster_offers_no_names_and_is_cached(cache: Path) -> None:
    assert offered("topic", "describe", "-b", "127.0.0.1:1", "") == []
    [kept] = cache.iterdir()
    written = kept.stat().st_mtime_ns
    assert offered("topic", "describe", "-b", "127.0.0.1:1", "") == []
    assert kept.stat().st_mtime_ns == written


@pytest.mark.parametrize("damage", ["", "{", "[]", '{"TOPIC": 1}', '{"TOPIC": {"names": [], "at": "x"}}'])
def test_a_damaged_cache_is_made_anew(cache: Path, damage: str) -> None:
    complete.names("TOPIC", ["-b", "127.0.0.1:1"])
    [kept] = cache.iterdir()
    kept.write_text(damage)
    assert complete.names("TOPIC", ["-b", "127.0.0.1:1"]) == []
    assert json.loads(kept.read_text())["TOPIC"]["names"] == []
