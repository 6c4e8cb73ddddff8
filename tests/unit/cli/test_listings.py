"""Every listing in every format: made-up items, one value for each field, so that what a format leaves out is found."""

from __future__ import annotations

import csv
import io
import json
import sys
from collections.abc import Iterator
from typing import Any

import jsonschema
import pytest
import yaml
from support.shared.listings import LISTINGS, Maker

from logctl.admin.listings.schema import schema_of
from logctl.admin.listings.units import time_text
from logctl.cli.shell import output, streams
from logctl.cli.shell.output import Format, Layout, laid_out, lay_out
from logctl.cli.shell.streams import OutputLost

DERIVED = {
    ".consequences.category": "follows from the kind",
    ".consequences.source": "only a stored plan needs it",
    ".remaining.category": "follows from the kind",
    ".remaining.source": "only a stored plan needs it",
    ".name": "put together from other fields, or the name that CSV begins with",
    ".id": "of a node, which has it in its name",
    ".topic": "part of the partition's name",
    ".partition": "part of the partition's name",
    ".moves.topic": "part of the partition's name",
    ".moves.partition": "part of the partition's name",
    ".controller": "a row of the node shows it",
    ".metadata_version": "the level of that feature",
    ".value": "made-up settings are secret",
    ".left.value": "made-up settings are secret",
    ".right.value": "made-up settings are secret",
    ".pid": "of a process that has ended",
    ".acls.name": "the other fields of the ACL in words",
    ".entity": "the parts of the quota's name",
    ".limits": "of no known kind, as made up",
    ".usage": "of topics, which have these columns with --usage",
    ".brokers": "for topic size --by-broker",
    ".causes": "documents of their own; the rows are the findings",
    ".awaits_first_commit": "REASON counts the unread records",
    ".partitions.lag_rate": "WRITES less READS",
    ".statuses": "documents of their own; STATUSES has their codes, and REASON their details",
    ".front": "of group peek, whose rows are the records; group lag has these columns",
    ".partitions.share.front.offset": "the same as COMMITTED",
    ".instances": "of stream describe, whose rows are the topics",
    ".first_difference": "of mirror verify, whose PROBLEM describes it",
    ".changes": "before and after are documents of their own",
    ".remaining.fields": "the message says the same",
    ".consequences.fields": "the message says the same",
}
"""Fields that CSV does not repeat, and why."""
OF_PARTITIONS = {
    ".time_lag_ms", ".commit_rate", ".produce_rate", ".catch_up_ms", ".reason", ".partition_count", ".unknown_count",
    ".total_uncommitted_lag", ".lag_rate", ".blocked_records", ".blocked_ms", ".remedy", ".partitions.remedy",
    ".share", ".repartition_lag", ".time_lag_is_minimum",
}  # fmt: skip
"""Of a group with listed partitions: each row has its own, and --summary shows the group's."""
OF_TIERED_PARTITIONS = {
    ".leader", ".start_offset", ".local_start_offset", ".tiered_end_offset", ".end_offset", ".errors.partition",
    ".errors.since_ms",
}  # fmt: skip
"""Of a tiered topic: --partitions has rows with these, and the warning of an error has its time."""
OF_TIERED_TOPICS = {".remote_bytes", ".remote_only_records", ".total_bytes"}
"""Their columns are added where a listed topic is tiered."""
OF_WATCHED_TOPICS = {".bytes_in_per_s"}
"""Its column is added once --watch has measured a rate."""
OF_TOPIC_SUMS = {".topics", ".unassigned", ".rate_complete"}
"""--by has the column TOPICS, names the unassigned row, and marks a partial rate."""
OF_USED_TOPICS = {".writers", ".access"}
"""Lists of lists, which a table shows as lines above the partitions."""
OF_USED_PARTITIONS = {".size_bytes", ".bytes_in_per_s", ".records_in_per_s"}
"""Their columns are added with --usage."""
OF_SAMPLES = {".sample", ".notes"}
"""The rows are partitions, with the sample's main figures and its hottest key."""
OF_PLANNED_MOVES = {
    ".moves.replicas_before", ".moves.replicas_after", ".notes", ".brokers.disk_share_before",
    ".brokers.disk_share_after",
}  # fmt: skip
"""The rows of a plan are its brokers; a cell with every move would be too long for readers of CSV. The figures
and notes of the bars are in JSON."""
OF_ACCOUNTS = {".access_left_behind", ".account", ".undecided"}
"""`mirror account` has a row for each item."""
OF_CLIENTS = {".traffic", ".quotas"}
"""--topic has the traffic of one topic, and `quota explain` the quotas of one client."""
ELSEWHERE = {
    "cluster clients": OF_CLIENTS,
    "cluster review": {".fields", ".remedies"},
    "cluster health": {
        ".observed_since_ms",
        ".without.obstacles.kind",
        ".without.obstacles.verdict",
        ".without.obstacles.partitions",
    },
    "group lag": OF_PARTITIONS | {".lost_records", ".never_committed_count", ".quota"},
    "logdir list": {".not_forecast"},
    "logdir ls": {".not_forecast"},
    "mirror list": OF_ACCOUNTS,
    "mirror ls": OF_ACCOUNTS,
    "tier status": OF_TIERED_PARTITIONS,
    "topic size": OF_TIERED_TOPICS | OF_WATCHED_TOPICS | OF_TOPIC_SUMS,
    "topic describe": OF_USED_TOPICS,
    "topic stats": OF_SAMPLES,
    "partition list": OF_USED_PARTITIONS,
    "partition ls": OF_USED_PARTITIONS,
    "reassign plan": OF_PLANNED_MOVES,
    "reassign show": OF_PLANNED_MOVES,
}


every_listing = pytest.mark.parametrize("words", LISTINGS)


@pytest.mark.slow
@every_listing
def test_no_field_is_missing_in_csv(words: str) -> None:
    listing, maker = LISTINGS[words], Maker()
    text = laid_out(listing.view([maker.make(listing.item)]), Layout(Format.CSV))
    titles, *rows = csv.reader(io.StringIO(text))
    assert len(set(titles)) == len(titles)
    assert rows
    assert {len(row) for row in rows} == {len(titles)}
    missing = {
        path
        for path, value in maker.leaves.items()
        if str(value) not in text and not (isinstance(value, int) and str(time_text(value)) in text)
    }
    known = DERIVED.keys() | ELSEWHERE.get(words, set())
    assert not {path for path in missing if path not in known and f".{path.split('.')[1]}" not in known}


@pytest.mark.slow
@every_listing
def test_every_format_shows_every_item(words: str) -> None:
    """Those without rows too: an empty group, a healthy cluster."""
    listing = LISTINGS[words]
    items = [Maker("one").make(listing.item), Maker("two").make(listing.item)]
    if listing.nested is not None:
        items[1][listing.nested.field] = []
    names = [item["name"] for item in items]
    for form in Format:
        shown = laid_out(listing.view(items), Layout(form))
        known = [str(value) for value in (names if form is Format.NAME else _texts(items[1]))]
        assert any(value in shown for value in known), form
    document = json.loads(laid_out(listing.view(items), Layout(Format.JSON)))
    assert document[listing.noun] == items
    assert yaml.safe_load(laid_out(listing.view(items), Layout(Format.YAML))) == document
    if listing.also is None:
        jsonschema.Draft202012Validator(schema_of(listing)).validate(document)


def _texts(item: Any) -> Iterator[str]:
    if isinstance(item, dict):
        for value in item.values():
            yield from _texts(value)
    elif isinstance(item, str):
        yield item


@pytest.mark.slow
@every_listing
def test_a_terminal_of_80_columns_is_enough(words: str, monkeypatch: pytest.MonkeyPatch) -> None:
    listing = LISTINGS[words]
    monkeypatch.setattr(output, "terminal_width", lambda: 80)
    made = Maker("a-name-of-usual-length-").make(listing.item)
    if listing.nested is not None:
        listing = listing._replace(noun="rows", nested=None)
        made = made[LISTINGS[words].nested.field][0]  # type: ignore[union-attr]  # it was nested
    lines = laid_out(listing.view([_small(made)]), Layout(), {}).splitlines()
    assert max(map(len, lines)) <= 80


def _small(item: Any) -> Any:
    """Numbers as they usually are."""
    if isinstance(item, dict):
        return {name: _small(value) for name, value in item.items()}
    if isinstance(item, list):
        return [_small(value) for value in item]
    return item % 100_000 if isinstance(item, int | float) and not isinstance(item, bool) else item


@pytest.mark.parametrize("form", Format)
def test_a_full_disk_is_reported(form: Format, monkeypatch: pytest.MonkeyPatch) -> None:
    listing = LISTINGS["topic list"]

    def print_all() -> None:
        lay_out(listing.view([Maker().make(listing.item)]), Layout(form))
        output.flush()

    with open("/dev/full", "wb", buffering=0) as full, monkeypatch.context() as patched:
        patched.setattr(sys, "stdout", streams._writer(full.fileno(), sys.__stdout__, raises=True))
        with pytest.raises(OutputLost, match="No space left on device"):
            print_all()
        output.flush()  # as the interpreter does at its end, when nothing may complain any more


@pytest.mark.slow
@every_listing
@pytest.mark.parametrize("form", Format)
def test_names_in_any_letters_pass_a_locale_without_them(
    words: str, form: Format, monkeypatch: pytest.MonkeyPatch
) -> None:
    listing = LISTINGS[words]
    item = Maker("jörg-日本-").make(listing.item)
    written = io.BytesIO()
    with monkeypatch.context() as patched:
        patched.setattr(sys, "stdout", io.TextIOWrapper(written, "ascii", "backslashreplace", write_through=True))
        lay_out(listing.view([item]), Layout(form))
        output.flush()
        data = written.getvalue()
    text = data.decode("utf-8" if form in (Format.JSON, Format.CSV) else "ascii")
    if form is Format.JSON:
        assert json.loads(text)[listing.noun] == [item]
    else:
        assert "日本" in text or "\\u65e5\\u672c" in text.lower()
