"""TOPIC:PARTITION selects the partition wherever a topic is named, or is refused as a partition."""

from __future__ import annotations

import json
import re

import pytest
from support.command_lines import line_with, parameters_of
from support.fixtures.cli import Logctl, make_topic

SECONDS = 1_700_000_000


@pytest.fixture
def filled(logctl: Logctl, name: str) -> str:
    """A topic of three partitions, each with a record at SECONDS and another a minute later."""
    make_topic(logctl, name, "--partitions", "3", "--config", "cleanup.policy=compact")
    for number in range(3):
        for age, seconds in (("old", SECONDS), ("new", SECONDS + 60)):
            record = "-k", age, "--value", f"{age}{number}", "--timestamp", str(seconds)
            assert logctl("record", "produce", f"{name}:{number}", *record).code == 0
    return name


OTHER_RESULTS = {
    "filters ACLs, whose resource names are any text": ("acl list", "acl explain", "acl revoke", "acl export"),
    "starts a service": ("service registry run",),
    "needs the group or application first": ("group clone-offsets", "stream reset --internal", "stream reset --keep"),
    "needs a goal first, and then points to `reassign move`": ("reassign plan", "reassign execute"),
}
WHOLE = "names a partition, but only a whole topic can be given here"
TAKE_PARTITIONS = ("record", "compact status", "compact watch", "compact trigger", "group lag", "partition", "txn")


def test_a_topic_parameter_takes_a_partition_or_says_that_it_takes_whole_topics(logctl: Logctl, filled: str) -> None:
    assert logctl("group", "reset", filled, "--topic", filled, "--to-earliest", "--execute", "-y").code == 0
    others, wrong = tuple(start for starts in OTHER_RESULTS.values() for start in starts), {}
    for parameter in parameters_of(r"\[?TOPIC(\[:.*\])?\]?(\.\.\.)?|SOURCE"):
        if str(parameter).startswith(others) or parameter.click.opts[0].endswith("-password"):
            continue
        line = [filled if word in ("t", "g") else word for word in line_with(parameter, f"{filled}:1")]
        done = logctl(*line, *{"--dry-run"}.intersection(word for one in parameter.command.params for word in one.opts))
        if ":" in parameter.metavar or parameter.path.startswith(TAKE_PARTITIONS):
            is_right = done.code in (0, 1) and not re.search(rf"valid topic|INVALID_TOPIC|topic {filled}:1", done.err)
        else:
            is_right = done.code == 2 and WHOLE in done.err
        if not is_right:
            wrong[str(parameter)] = done.err
    assert wrong == {}, "\n".join(f"{name}: {error!r}" for name, error in wrong.items())


def test_a_partition_is_selected(logctl: Logctl, filled: str) -> None:
    def partitions(*line: str) -> list[int]:
        done = logctl(*line, "-o", "json")
        assert done.code == 0, done.err
        return sorted(map(int, re.findall(r'"partition": ?(\d+)', done.out)))

    assert logctl("record", "consume", f"{filled}:1").out == "old1\nnew1\n"
    assert logctl("group", "reset", filled, "--topic", filled, "--to-earliest", "--execute", "-y").code == 0
    for command in ("record offsets", "record verify", "compact status", "partition list"):
        assert partitions(*command.split(), f"{filled}:0,2") == [0, 2], command
    for command in ("record offsets", "record consume", "compact status", "group lag --topic"):
        assert logctl(*command.split(), f"{filled}:7").code == 2, command
    [group] = json.loads(logctl("group", "lag", filled, "--topic", f"{filled}:0,2", "-o", "json").out)["groups"]
    assert (group["total_lag"], [one["partition"] for one in group["partitions"]]) == (4, [0, 2])
    assert logctl("record", "copy", f"{filled}:2", f"{filled}-copy", "--create", "-y").code == 0
    assert logctl("record", "consume", f"{filled}-copy").out == "old2\nnew2\n"


@pytest.mark.parametrize(
    "command", ["record consume", "record produce", "record offsets", "record verify", "record copy", "compact trigger"]
)
def test_a_conflicting_partition_option_is_refused(logctl: Logctl, command: str) -> None:
    done = logctl(*command.split(), "t:0", *["u"] * (command == "record copy"), "--partition", "1")
    assert (done.code, "t:0 and --partition 1 name different partitions" in done.err) == (2, True)


def test_seconds_since_1970_are_a_time_or_are_named(logctl: Logctl, filled: str) -> None:
    place, between = f"{filled}:0", str(SECONDS + 30)
    assert logctl("record", "consume", place, "--to-timestamp", between) == (0, "old0\n", "")
    assert logctl("record", "consume", place, "--from-timestamp", between) == (0, "new0\n", "")
    assert logctl("record", "consume", place, "--to", "100").err == ""
    copy = "record", "copy", place, f"{filled}-copy", "--create", "--dry-run"
    assert "--to: the time is read as 2023-11-14 22:13:50 UTC" in logctl(*copy, "--to", f"@{between}").err
    for line, spelling in (
        (("record", "consume", place, "--to"), "@"),
        (("record", "consume", place, "--from"), "@"),
        ((*copy, "--to"), "@"),
        ((*copy, "--from"), "@"),
        (("group", "reset", filled, "--topic", place, "--dry-run", "--to-offset"), "--to-datetime "),
        (("topic", "trim", place, "--dry-run", "--before-offset"), "--before "),
    ):
        done = logctl(*line, between)
        assert f"looks like seconds since 1970; for that time, write {spelling}{between}" in done.err + done.out, line
