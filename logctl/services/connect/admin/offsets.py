"""The offsets of a connector. Partitions and offsets are JSON objects whose fields a source connector chooses; here
they are canonical JSON text, and the offset None removes a partition's offset."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.consequence import Consequence
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.client.deadline import Backoff
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, OperationFailed, PartialFailure, Unreachable, UsageError
from logctl.common.files import json_text
from logctl.common.files.text import read_document_text, source_name
from logctl.security.secrets import HIDDEN, Secret
from logctl.services.connect.admin.listing import offset_name
from logctl.services.connect.admin.observers import CONNECTOR, existing_in
from logctl.services.connect.admin.rest import ConnectApi, NotFound, connector_path
from logctl.services.connect.admin.sink_offsets import abridged, check_sink_offsets
from logctl.services.connect.admin.status import STOPPED, connector_names, read_connector, unknown_connector
from logctl.services.connect.model.masked_texts import masked_text, unmistakable

KIND: Final = "connector-offsets"
Offsets = Mapping[str, str | None]


def _file_hint() -> str:
    return f"write the offsets file like the output of {Command('connector offsets NAME -o json')}"


class OffsetsArguments(TypedDict):
    name: str
    offsets: Mapping[str, Any]  # by partition; None removes the offset


def canonical(value: Any) -> str:
    return json.dumps(value, sort_keys=True, ensure_ascii=False)


def read_offsets(api: ConnectApi, name: str) -> dict[str, str]:
    """With secrets masked. Raises NotFound for an unknown connector."""
    connector = read_connector(api, name)
    if connector is None:
        raise unknown_connector(name, connector_names(api))
    try:
        entries = api.get(connector_path(name, "/offsets"))["offsets"]
    except NotFound:
        raise OperationFailed("reading connector offsets needs Connect workers of Apache Kafka 3.5 or later") from None
    secrets = unmistakable(connector.secrets)

    def masked(value: Any) -> Any:
        if isinstance(value, dict):
            return {key: masked(field) for key, field in value.items()}
        return masked_text(value, secrets) if isinstance(value, str) else value

    pairs = ((entry["partition"], entry["offset"]) for entry in entries if entry.get("offset") is not None)
    return dict(sorted((canonical(masked(partition)), canonical(masked(offset))) for partition, offset in pairs))


def observe_offsets(session: Session, names: tuple[str, ...]) -> ObservedStates:
    api = ConnectApi(session)
    states: dict[str, State] = {}
    for name in names:
        with suppress(NotFound):
            states[name] = {"offsets": read_offsets(api, name)}
    return ObservedStates(states, {})


def parse_offsets(
    sink_offsets: Mapping[str, str], partition: str | None, offset: str | None, file: str | None
) -> dict[str, str | None]:
    """The offsets of a command's arguments. Raises UsageError."""
    if (partition is None) != (offset is None):
        raise UsageError("--partition and --offset must be given together")
    entries = [_sink_entry(name, text) for name, text in sink_offsets.items()]
    if partition is not None and offset is not None:
        entries.append((json_text.parse(partition, "--partition"), json_text.parse(offset, "--offset")))
    entries += _file_entries(file) if file else []
    found: dict[str, str | None] = {}
    for key, value in entries:
        if not isinstance(key, dict) or not isinstance(value, dict | None):
            raise UsageError("a connector's partition must be a JSON object, and its offset a JSON object or null")
        if canonical(key) in found:
            raise UsageError(f"the connector's partition {masked_text(canonical(key))} is given twice")
        found[canonical(key)] = None if value is None else canonical(value)
    if not found:
        raise UsageError(
            "no connector offset was given",
            "give the connector's offsets in one of three ways: TOPIC:PARTITION=OFFSET arguments, --partition with "
            "--offset, or --file",
        )
    return found


def _sink_entry(name: str, text: str) -> tuple[Any, Any]:
    topic, _, number = name.rpartition(":" if ":" in name else "-")
    if not (topic and number.isdecimal() and (text.isdecimal() or text == "null")):
        hint = "write a sink connector's offset like orders:0=1500"
        raise UsageError(f"{name}={text} is not of the form TOPIC:PARTITION=OFFSET", hint)
    offset = None if text == "null" else {"kafka_offset": int(text)}
    return {"kafka_topic": topic, "kafka_partition": int(number)}, offset


def _file_entries(file: str) -> list[tuple[Any, Any]]:
    document = json_text.parse(read_document_text(file, "--file"), source_name(file), _file_hint())
    try:
        return [(entry["partition"], entry["offset"]) for entry in document["offsets"]]
    except KeyError, TypeError:
        message = f"{source_name(file)}: a list `offsets` with `partition` and `offset` in each entry was expected"
        raise UsageError(message, _file_hint()) from None


class ChangeOffsets(NamedTuple):
    """Set these offsets of a stopped connector, or with None remove all."""

    name: str
    offsets: Offsets | None = None
    consequences: tuple[Consequence, ...] = ()

    def check(self) -> None:
        pass

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(Resource(CONNECTOR, self.name), Resource(KIND, self.name)))

    def plan(self, snapshot: Snapshot) -> Plan:
        name, resource = self.name, Resource(KIND, self.name)
        connector = existing_in(snapshot, name)
        present = (snapshot.states.get(resource) or {}).get("offsets", {})
        wanted = dict.fromkeys(present) if self.offsets is None else self.offsets
        after = {partition: offset for partition, offset in wanted.items() if present.get(partition) != offset}
        title = f"{'reset' if self.offsets is None else 'set'} the offsets of connector {name}"
        if not after:
            note = "has no offsets" if self.offsets is None else "already has the requested offsets"
            return Plan(title, notes=(f"connector {name} {note}",), wants=self.wants())
        if connector.target_state != STOPPED:
            hint = (
                f"run {Command('connector stop')}, change the connector's offsets, then run "
                f"{Command('connector resume')}"
            )
            message = f"cannot {title}: the connector is not stopped (its state is '{connector.instance.state}')"
            raise OperationFailed(message, hint)
        if self.offsets is not None and _has_secret(after, unmistakable(connector.secrets)):
            hint = f"to remove all of the connector's offsets instead, run {Command('connector reset-offsets')}"
            message = (
                f"cannot {title}: the given partition or offset JSON contains a secret, such as a password, or "
                f"{HIDDEN!r}, which logctl prints in place of a secret"
            )
            raise UsageError(message, hint)
        before = {partition: present.get(partition) for partition in after}
        restore = OffsetsArguments(name=name, offsets=before)
        undo = Undo("connector.set_offsets", f"restore the offsets of connector {name}", restore, Risk.DESTRUCTIVE)
        step = Step(
            "connector.reset_offsets" if self.offsets is None else "connector.set_offsets",
            f"{title} in {counted(len(after), 'partition')}",
            OffsetsArguments(name=name, offsets=after),
            Risk.DESTRUCTIVE,
            (resource,),
            None if _has_secret(before) else undo,
        )
        change = Change(resource, {"offsets": before}, {"offsets": after})
        return Plan(title, (change,), (step,), consequences=self.consequences, wants=self.wants())


def _has_secret(offsets: Offsets, secrets: Iterable[Secret] = ()) -> bool:
    texts = [text for pair in offsets.items() for text in pair if text is not None]
    return any(HIDDEN in masked_text(text, secrets) for text in texts)


def check_offsets(api: ConnectApi, name: str, offsets: Offsets) -> tuple[Consequence, ...]:
    """As `check_sink_offsets`, for the offsets that differ from the present ones."""
    connector = read_connector(api, name)
    if connector is None or connector.type != "sink":
        return ()
    return check_sink_offsets(api, connector, _differing(offsets, read_offsets(api, name)))


def _differing(wanted: Offsets, seen: Offsets) -> dict[str, str | None]:
    return {partition: offset for partition, offset in wanted.items() if seen.get(partition) != offset}


def store_offsets(api: ConnectApi, arguments: OffsetsArguments) -> tuple[str, State]:
    if _has_secret(arguments["offsets"]):
        raise UsageError(
            f"an offset to be written for connector {arguments['name']} contains {HIDDEN!r}, which logctl prints in "
            "place of a secret"
        )
    check_offsets(api, arguments["name"], arguments["offsets"])
    return _changed(api, arguments["name"], arguments["offsets"], "set")


def delete_offsets(api: ConnectApi, arguments: OffsetsArguments) -> tuple[str, State]:
    return _changed(api, arguments["name"], arguments["offsets"], "reset")


def _changed(api: ConnectApi, name: str, wanted: Offsets, verb: str) -> tuple[str, State]:
    """A worker that refuses the request may have changed some offsets, so the offsets decide the outcome."""
    due = _differing(wanted, read_offsets(api, name))
    refusal = _send(api, name, due if verb == "set" else None) if due else None
    left, backoff = None, Backoff()
    with suppress(Unreachable):
        while not api.deadline.expired:
            seen = read_offsets(api, name)
            if not (left := _differing(wanted, seen)):
                message = f"the offsets of connector {name} were {verb} in {counted(len(wanted), 'partition')}"
                return message, {"offsets": seen}
            if refusal is not None:
                break
            backoff.pause(api.deadline)
    unconfirmed = f"the Connect worker did not report the new offsets of connector {name} {api.deadline.limit}"
    reason = refusal.message if refusal else unconfirmed
    if left is not None and (moved := [offset_name(partition) for partition in due if partition not in left]):
        raise PartialFailure(
            f"the request changed the offsets of connector {name} in only {len(moved)} of {len(due)} partitions: "
            f"{abridged(moved)}",
            [f"not changed: {abridged([offset_name(partition) for partition in left])}: {reason}"],
            f"{Command('connector offsets')} shows the current offsets; {Command('audit undo last')} restores the "
            "previous ones",
        )
    if refusal is not None and left is not None:
        raise refusal
    raise DeadlineExceeded(
        reason, f"some connector offsets may have changed: check with {Command('connector offsets')}"
    )


def _send(api: ConnectApi, name: str, offsets: Offsets | None) -> OperationFailed | None:
    """Set the offsets, or with None remove all. Returns the worker's refusal."""
    connector = read_connector(api, name)
    pairs = (offsets or {}).items()
    entries = [{"partition": json.loads(key), "offset": json.loads(value or "null")} for key, value in pairs]
    method, body = ("DELETE", None) if offsets is None else ("PATCH", {"offsets": entries})
    try:
        with suppress(DeadlineExceeded):  # the response was lost
            api.send(method, connector_path(name, "/offsets"), body, connector.secrets if connector else ())
    except OperationFailed as refusal:
        return refusal
    return None


CONNECTOR_OFFSETS_KIND: Final = ResourceKind("connector-offsets", observe=observe_offsets, service="connect")
