"""The options of `record consume` for share groups, and the other options that a share group rules out."""

from __future__ import annotations

from collections.abc import Collection
from typing import Annotated, Final

import typer

from logctl.common.advice import Command
from logctl.common.errors import UsageError

ForShareGroup = Annotated[
    str | None,
    typer.Option(
        "--share-group",
        metavar="GROUP",
        help="Read as a member of this share group, until no record is available. Each record goes to one member, and "
        "is accepted once it is written to the output. A pipe or Unix socket gets one record at a time, which is "
        "accepted once it is read, also if the reader only reads ahead, as cat does in `| cat | head`. To take a "
        "number of jobs, use -n: a pipe that closes early uses a delivery of the records that were acquired for it, "
        "which is one record if the reader is slow. A new group starts at the end of the topic, unless its setting "
        "share.auto.offset.reset is earliest.",
    ),
]
Release = Annotated[
    bool,
    typer.Option(
        "--release",
        help="With --share-group: release the records instead of accepting them. Each release uses one of a record's "
        "deliveries; after the last, the record counts as rejected. With --follow or --idle a released record comes "
        "again at once.",
    ),
]
Reject = Annotated[
    bool,
    typer.Option(
        "--reject",
        help="With --share-group: reject the records instead of accepting them. They are not delivered again, and go "
        "to the group's dead-letter queue, if it has one.",
    ),
]
RejectUndecodable = Annotated[
    bool,
    typer.Option(
        "--reject-undecodable",
        "--reject-message-on-error",
        help="With --share-group: reject the records that cannot be decoded, instead of printing their bytes.",
    ),
]

_OWN: Final = {"release": "--release", "reject": "--reject", "rejects_undecodable": "--reject-undecodable"}
_FILTERS: Final = {
    "key": "--key",
    "key_regex": "--key-regex",
    "grep": "--grep",
    "headers": "--header",
    "search": "--search",
    "tombstones": "--tombstones",
    "invert": "--invert",
    "skips_unreadable": "--skip-unreadable",
}
_RULED_OUT: Final = (
    ({"group": "--group"}, "a member belongs to one group", "give either --group or --share-group"),
    (
        {"start": "--from", "from_beginning": "--from-beginning", "offsets": "--offsets"},
        "the start position belongs to the group",
        "before the group's first read, run {set_start}; later, {reset}",
    ),
    (
        {"stop": "--to"},
        "the broker chooses the records",
        "limit the number of records with -n, or the wait with --idle",
    ),
    (
        {"partitions": "--partition"},
        "the group assigns the partitions",
        "leave out --share-group to look at one partition without acquiring its records",
    ),
    (
        {"isolation": "--isolation"},
        "the isolation level belongs to the group",
        "run {set_isolation}",
    ),
    (
        _FILTERS,
        "no other member would get the records that the filter leaves out",
        "leave out --share-group to search the topic without acquiring its records",
    ),
    (
        {"count": "--count"},
        "the records would be accepted without being printed",
        "run {lag} to count the unfinished records",
    ),
)
"""Options by parameter, the reason, and the way to get the effect."""


def check_share_options(group: str | None, typed: Collection[str]) -> None:
    """Raises UsageError for options that do not fit. `typed`: the parameters on the command line."""
    if group is None:
        for flag in (flag for name, flag in _OWN.items() if name in typed):
            raise UsageError(f"{flag} requires --share-group", f"add --share-group GROUP, or leave out {flag}")
        return
    if not group.strip():
        raise UsageError("the value of --share-group is empty", "give the share group's name")
    if "release" in typed and "reject" in typed:
        raise UsageError("--release cannot be combined with --reject")
    for flags, reason, hint in _RULED_OUT:
        for flag in (flag for name, flag in flags.items() if name in typed):
            advice = hint.format(
                set_start=Command(t"config set --group {group} share.auto.offset.reset=earliest"),
                reset=Command(t"group reset {group} --topic TOPIC --to-earliest"),
                set_isolation=Command(t"config set --group {group} share.isolation.level=read_committed"),
                lag=Command(t"group lag {group}"),
            )
            raise UsageError(f"--share-group cannot be combined with {flag}: {reason}", advice)
