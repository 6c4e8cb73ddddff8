"""The skew of a topic, and the figures of a sample of its records, as front ends show them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Annotated, Any, Final, Literal, TypedDict

from logctl.admin.listings.columns import Column, count, plain, size
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import duration_text, size_text
from logctl.admin.listings.wording import counted, join_names

_PARTITIONS_SHOWN: Final = 8
_KEY_WIDTH: Final = 44


class PartitionShare(TypedDict):
    partition: int
    records: Annotated[int | None, "offsets of the period, an upper limit of its records; null: unknown"]
    share: Annotated[float | None, "the partition's part of the topic's known `records`, from 0 to 1"]
    size_bytes: Annotated[int | None, "size of the whole log on its leader's disk; null: not reported"]


class HotKeyShare(TypedDict):
    key: Annotated[str, "the key, decoded and masked"]
    key_encoding: Annotated[Literal["text", "hex"], "hex: the key is not text"]
    share: Annotated[float, "the key's estimated part of the period's records, from 0 to 1"]
    records: Annotated[int, "number of sampled records with the key"]
    slices: Annotated[int, "number of slices with the key"]
    partitions: Annotated[list[int], "the partitions in which the key was found, that with most of its records first"]
    offset: Annotated[int, "the offset of a record with the key, in the first of these partitions"]


class RecordSizes(TypedDict):
    mean_bytes: int
    median_bytes: int
    p99_bytes: Annotated[int, "the size that 99% of the records do not exceed"]
    max_bytes: Annotated[int, "size of the largest sampled record"]


class SampleFigures(TypedDict):
    records: Annotated[int, "number of sampled records"]
    slices: Annotated[int, "number of runs of consecutive records in the sample"]
    fetched_bytes: Annotated[int, "what the brokers sent for the sample"]
    whole: Annotated[bool, "whether every committed record of the period was read, so that the figures are exact"]
    tombstone_share: Annotated[float, "the part of the records whose value is null, from 0 to 1"]
    keyless_share: Annotated[float, "the part of the records without a key, from 0 to 1"]
    sizes: Annotated[RecordSizes, "of a record's key, value and headers, without compression"]
    keys: Annotated[list[HotKeyShare], "up to five keys that repeat in the sample, the most frequent first"]


class TopicStats(TypedDict):
    name: str
    period_ms: Annotated[int | None, "how far back the examined records reach; null: all records of the topic"]
    records: Annotated[int, "the sum of the partitions' known `records`"]
    skew: Annotated[float | None, "the busiest partition's records over the mean; 1: even; null: no records"]
    partitions: Annotated[list[PartitionShare], "the busiest partition first"]
    sample: Annotated[SampleFigures | None, "null: no record was read"]
    notes: Annotated[list[str], "what the figures lack"]


def _percent(share: float | None) -> str | None:
    if share is None:
        return None
    return "<0.1%" if 0 < share < 0.001 else f"{share:.1%}".replace(".0%", "%")


def _key_text(entry: Mapping[str, Any]) -> str:
    text = ("0x" if entry["key_encoding"] == "hex" else "") + entry["key"] or '""'
    return text if len(text) <= _KEY_WIDTH else f"{text[: _KEY_WIDTH - 1]}…"


def _of_sample(title: str, *path: str) -> Column:
    def cell(item: Mapping[str, Any]) -> object:
        value = item["sample"]
        for field in path:
            value = value and value[field]
        return value

    return Column(title, cell, number=True)


_SHARE: Final = Column("SHARE", lambda row: _percent(row["share"]), True, value=lambda row: row["share"], unit="share")
_KEY_COLUMNS: Final = (
    Column("KEY", _key_text),
    _SHARE,
    count("SAMPLED", "records"),
    count("SLICES", "slices"),
    Column("PARTITION", lambda entry: join_names(entry["partitions"]), number=True),
    plain("OFFSET", "offset", number=True),
)

STATS: Final = Listing(
    "topics",
    TopicStats,
    (plain("PARTITION", "partition", number=True), count("RECORDS", "records"), _SHARE, size("SIZE", "size_bytes")),
    Nested(
        "partitions",
        "TOPIC",
        lambda item: "".join(f"{neutral(line)}\n" for line in _summary(item)) + "\n",
        (
            plain("PERIOD-MS", "period_ms"),
            plain("TOPIC-RECORDS", "records"),
            plain("SKEW", "skew"),
            _of_sample("SAMPLED", "records"),
            _of_sample("TOMBSTONE-SHARE", "tombstone_share"),
            _of_sample("KEYLESS-SHARE", "keyless_share"),
            *(
                _of_sample(f"{name.upper()}-BYTES", "sizes", f"{name}_bytes")
                for name in ("mean", "median", "p99", "max")
            ),
            Column("HOTTEST-KEY", lambda item: next((entry["key"] for entry in _keys(item)), None)),
            Column("HOTTEST-SHARE", lambda item: next((entry["share"] for entry in _keys(item)), None), number=True),
        ),
        beside_headline=lambda item: item["partitions"][:_PARTITIONS_SHOWN],
        second_table=lambda item: (_KEY_COLUMNS, _keys(item)),
    ),
    OfCluster,
)


def _keys(item: Mapping[str, Any]) -> Sequence[HotKeyShare]:
    return item["sample"]["keys"] if item["sample"] else ()


def _summary(item: Mapping[str, Any]) -> Iterator[str]:
    period = "" if item["period_ms"] is None else f" of the last {duration_text(item['period_ms'])}"
    records, partitions = counted(item["records"], "record"), counted(len(item["partitions"]), "partition")
    yield f"topic {item['name']}: {records}{period} in {partitions}"
    if item["skew"] is not None and item["partitions"][1:]:
        top = item["partitions"][0]
        yield f"skew: partition {top['partition']} has {_percent(top['share'])}, {item['skew']:.1f} times the mean"
    if not (sample := item["sample"]):
        return
    if keys := sample["keys"]:
        where = f"in {keys[0]['slices']} of {counted(sample['slices'], 'slice')}"
        yield f"hottest key: {_key_text(keys[0])} has {_percent(keys[0]['share'])}, {where}"
    else:
        yield "hottest key: none, because no key occurs twice in the sample"
    yield f"tombstones: {_percent(sample['tombstone_share'])}; without a key: {_percent(sample['keyless_share'])}"
    sizes = (f"{name.removesuffix('_bytes')} {size_text(figure)}" for name, figure in sample["sizes"].items())
    yield f"record sizes: {', '.join(sizes)}"
    extent = counted(sample["records"], "committed record") + " (all)" * sample["whole"]
    yield f"sample: {extent}, {size_text(sample['fetched_bytes'])} fetched"


def hidden_partitions_note(item: TopicStats) -> list[str]:
    """Return a note if the plain table leaves out partitions."""
    is_cut = len(item["partitions"]) > _PARTITIONS_SHOWN
    return [f"without -o wide, only the {_PARTITIONS_SHOWN} busiest partitions are listed"] if is_cut else []
