"""kafka-dump-log: the files of a partition's directory as text. Indexes are in `dumped_indexes`."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from logctl.cli.apache import dumped_indexes
from logctl.cli.apache.failures import ScriptFailure, sentence
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.common.errors import LogctlError, UsageError

if TYPE_CHECKING:
    from logctl.admin.records.log_files import StoredBatch, StoredRecord
    from logctl.admin.records.stored_records import Decoder

PURPOSE = (
    "This tool helps to parse a log file and dump its contents to the console, useful for debugging a seemingly "
    "corrupt log segment."
)
OPTIONS = """
--cluster-metadata-decoder      Show records of the metadata log.
--deep-iteration                Show each record, not only the record batches.
--files <String>                The files to dump, separated by commas. Required.
--help                          Show this help.
--index-sanity-check            Run only the index check that a broker runs at start-up.
--key-decoder-class [String]    Only Apache's StringDecoder (the default) is supported.
--max-bytes <Integer>           Stop after reading this many bytes of each log file.
--max-message-size <Integer>    No effect: batches of any size are read.
--offsets-decoder               Show records of __consumer_offsets.
--print-data-log                Show the key and value of each record.
--remote-log-metadata-decoder   Not supported: records of __remote_log_metadata are not decoded.
--share-group-state-decoder     Show records of __share_group_state.
--skip-record-metadata          Show only the key and value of each record.
--transaction-log-decoder       Show records of __transaction_state.
--value-decoder-class [String]  Only Apache's StringDecoder (the default) is supported.
--verify-index-only             Compare indexes with the log, and show only mismatches.
--version                       Show the version.
"""
_DECODERS: Final = (
    "offsets-decoder", "transaction-log-decoder", "cluster-metadata-decoder", "share-group-state-decoder"
)  # fmt: skip
_DECODER_CLASSES: Final = ("key-decoder-class", "value-decoder-class")
_SNAPSHOT_NAME: Final = re.compile(r"(\d{20})-(\d{10})\.checkpoint")
_INT_MAX: Final = 2**31 - 1


def run(given: GivenOptions) -> int:
    given.need("files")
    for option in _DECODER_CLASSES:
        if not (given.text(option) or "StringDecoder").endswith("StringDecoder"):
            raise Misused(f"--{option} {given.text(option)}: logctl cannot load Java classes", with_options=False)
    found = dumped_indexes.Mismatches()
    gaps: dict[Path, dict[int, int]] = {}
    for name in (given.text("files") or "").split(","):
        path = Path(name)
        print(f"Dumping {path}")
        if path.suffix in (".log", ".checkpoint"):
            _dump_log(path, given, gaps)
        elif path.suffix in dumped_indexes.KINDS:
            dumped_indexes.dump(path, given, found)
        else:
            print(f"Ignoring unknown file {path}", file=sys.stderr)
    found.report()
    for path, pairs in gaps.items():
        print(f"Non-consecutive offsets in {path.absolute()}", file=sys.stderr)
        for before, after in sorted(pairs.items()):
            print(f"  {before} is followed by {after}", file=sys.stderr)
    return 0


def failed(error: LogctlError) -> int:
    java = f"{error.java}: " if isinstance(error, ScriptFailure) else ""
    print(f"{java}{sentence(error)}", file=sys.stderr)
    return 1


def _dump_log(path: Path, given: GivenOptions, gaps: dict[Path, dict[int, int]]) -> None:
    from logctl.admin.records.log_files import read_batches

    limit = given.number("max-bytes")
    print(_title(path))
    contents = bool(given.one_of(("print-data-log", *_DECODERS, *_DECODER_CLASSES)))
    deep = contents or "deep-iteration" in given
    read_to, last = 0, -1
    for batch in read_batches(path, limit=limit):
        print(_batch_line(batch))
        if deep:
            for record in batch.records():
                if record.offset != last + 1:
                    gaps.setdefault(path, {})[last] = record.offset
                last = record.offset
                print(_record_line(batch, record, given, contents))
        read_to = batch.position + batch.header.length
    left = path.stat().st_size - read_to
    if left > 0 and limit in (None, _INT_MAX):
        print(f"Found {left} invalid bytes at the end of {path.name}")


def _title(path: Path) -> str:
    """Raises UsageError for a name that no file of a log has."""
    from logctl.admin.records.log_files import base_offset

    if path.suffix == ".log":
        return f"Log starting offset: {base_offset(path)}"
    if path.name == "bootstrap.checkpoint":
        return "KRaft bootstrap snapshot"
    snapshot = _SNAPSHOT_NAME.fullmatch(path.name)
    if snapshot is None:
        raise UsageError(f"{path}: snapshots of the metadata log are named OFFSET-EPOCH.checkpoint")
    return f"Snapshot end offset: {int(snapshot[1])}, epoch: {int(snapshot[2])}"


def _batch_line(batch: StoredBatch) -> str:
    header = batch.header
    last_sequence = _sequence(header.base_sequence, header.last_offset_delta)
    return (
        f"baseOffset: {header.base_offset} lastOffset: {header.last_offset} count: {header.count} "
        f"baseSequence: {header.base_sequence} lastSequence: {last_sequence} producerId: {header.producer_id} "
        f"producerEpoch: {header.producer_epoch} partitionLeaderEpoch: {header.leader_epoch} "
        f"isTransactional: {_bool(header.is_transactional)} isControl: {_bool(header.is_control)} "
        f"deleteHorizonMs: {dumped_indexes.optional_long(header.delete_horizon_ms)} position: {batch.position} "
        f"{_time_type(batch)}: {header.max_timestamp} size: {header.length} magic: {header.magic} "
        f"compresscodec: {batch.codec} crc: {header.crc} isvalid: {_bool(batch.valid)}"
    )


def _sequence(base: int, delta: int) -> int:
    """Sequence numbers go on with 0 behind the highest."""
    return base if base < 0 else (base + delta) & _INT_MAX


def _bool(value: bool) -> str:
    return "true" if value else "false"


def _time_type(batch: StoredBatch) -> str:
    return "LogAppendTime" if batch.header.has_log_append_time else "CreateTime"


def _record_line(batch: StoredBatch, record: StoredRecord, given: GivenOptions, contents: bool) -> str:
    header = batch.header
    parts = []
    if "skip-record-metadata" not in given:
        parts.append(
            f"| offset: {record.offset} {_time_type(batch)}: {record.timestamp} keySize: {_size(record.key)} "
            f"valueSize: {_size(record.value)} "
            f"sequence: {_sequence(header.base_sequence, record.offset - header.base_offset)} "
            f"headerKeys: [{','.join(name for name, _ in record.headers)}]"
        )
        if header.is_control:
            parts.append(_control(record))
    if contents and not header.is_control:
        shown = list(_contents(record, given))
        parts += shown if parts or not shown else ["|", *shown]
    return " ".join(parts)


def _size(data: bytes | None) -> int:
    return -1 if data is None else len(data)


_CONTROL_TITLES: Final = {
    "LEADER_CHANGE": "LeaderChange:", "SNAPSHOT_HEADER": "SnapshotHeader", "SNAPSHOT_FOOTER": "SnapshotFooter",
    "KRAFT_VERSION": "KRaftVersion", "KRAFT_VOTERS": "KRaftVoters",
}  # fmt: skip


def _control(record: StoredRecord) -> str:
    from logctl.admin.records.stored_records import control_record

    kind, fields = control_record(record)
    if kind in ("ABORT", "COMMIT"):
        return f"endTxnMarker: {kind} coordinatorEpoch: {fields['coordinatorEpoch']}"
    return f"{_CONTROL_TITLES[kind]} {_json(fields)}" if kind in _CONTROL_TITLES else f"controlType: {kind}"


def _contents(record: StoredRecord, given: GivenOptions) -> Iterator[str]:
    decoder = _decoder(given)
    if decoder is None:
        key, value = record.key, record.value
        yield from (
            f"{title}: {data.decode('utf-8', 'replace')}"
            for title, data in (("key", key), ("payload", value))
            if data is not None
        )
        return
    for title, shown in zip(("key", "payload"), decoder(record), strict=True):
        if shown is not None:
            yield f"{title}: {shown if isinstance(shown, str) else _json(shown)}"


def _decoder(given: GivenOptions) -> Decoder | None:
    chosen = given.one_of(_DECODERS)
    if not chosen:
        return None
    from logctl.admin.records.stored_records import DECODERS

    return DECODERS[chosen[0]]


def _json(document: Mapping[str, Any]) -> str:
    from logctl.common.files.exact_json import compact

    return compact(_java_numbers(document))


def _java_numbers(value: Any) -> Any:
    """The same with fractions as Java writes them: 1.048576E7."""
    from logctl.cli.apache.described_configs import java_double
    from logctl.common.files.exact_json import Number

    if isinstance(value, Mapping):
        return {name: _java_numbers(one) for name, one in value.items()}
    if isinstance(value, list):
        return [_java_numbers(one) for one in value]
    return Number(java_double(value)) if isinstance(value, float) else value
