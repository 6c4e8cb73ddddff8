"""Options of Apache's tools beside what a command is given in their place."""

from __future__ import annotations

import pytest

from logctl.cli.shell.apache_options import translated


@pytest.mark.parametrize(
    ("given", "meant"),
    [
        ("topic delete a --force", "topic delete a --yes"),
        ("topic list a", "topic list a"),
        ("group members g --verbose", "group members g --output wide"),
        ("record produce a --sync --batch-size 10 --key k", "record produce a --key k"),
        ("record produce a --producer-property linger.ms=5", "record produce a --command-property linger.ms=5"),
        ("record produce a --producer-property=linger.ms=5", "record produce a --command-property linger.ms=5"),
        ("record consume a --consumer.config c.properties", "record consume a --command-config c.properties"),
        ("record perf --batch-size 10", "record perf --batch-size 10"),
        ("quota list --entity-type users --entity-name al", "quota list --user al"),
        ("quota list --entity-type users --entity-default", "quota list --user-defaults"),
        ("quota list --entity-type=users --entity-type clients --entity-name a --entity-name b",
         "quota list --user a --client b"),
        ("config list --entity-type topics --entity-name a", "config list --entity-type topics --entity-name a"),
        ("txn abort a --force", "txn abort a --force"),
        ("record produce a --key --force", "record produce a --key --force"),
        ("record produce a -k --sync", "record produce a -k --sync"),
        ("record produce a -- --sync", "record produce a -- --sync"),
        ("topic list --sync", "topic list --sync"),
        ("--force", "--force"),
    ],
)  # fmt: skip
def test_options_of_apaches_tools_are_understood(given: str, meant: str) -> None:
    assert translated(given.split()) == meant.split()
