"""One node, whose logs have no other replica, loses folders and the ends of segments, or gets altered bytes.

Each harm is done while the node is down. The power may fail again during the next start. The invariants:

- *unique*: no record gets an offset below the end that the checkpoints had before the harm;
- *sound*: once a scrub has found an altered byte, a consumer gets every batch up to the log's end but the altered one.
"""

from __future__ import annotations

from random import Random
from typing import Any, cast

from logctl.engine.broker.partitions.replica import Replica
from logctl.engine.log.checkpoints import RECOVERY_POINTS, parse_offsets
from logctl.engine.log.disk import File
from logctl.engine.simulation.client_ledger import ClientLedger, Partition, ProducedRecord, ensure
from logctl.engine.simulation.clients import BASE_TOPIC
from logctl.engine.simulation.machine import Machine
from logctl.engine.simulation.scripted import LOG_DIR, PARTITIONS, Script, ScriptedSimulation
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.records import HEADER_BYTES, check_batch, iter_batches


class _HarmedLedger(ClientLedger):
    """Compares no log with what was acknowledged, because the harms lose records."""

    def is_lossy(self, partition: Partition) -> bool:
        return True

    def check(self, broker: Any) -> None: ...

    def check_log(self, partition: Partition, replica: Any, *, settled: bool = True) -> None: ...


class OnlyCopySimulation(ScriptedSimulation):
    """`harms` has the harms that the seed has played."""

    ledger_type = _HarmedLedger

    def __init__(self, seed: int) -> None:
        super().__init__(seed, 1, {"log.flush.offset.checkpoint.interval.ms": "500"})
        self.harms: list[str] = []
        self._choices = Random(f"only copies {seed}")
        [self._machine] = self.machines.values()

    def node_ticked(self, machine: Machine) -> None:
        """Check none of the usual invariants, which allow no loss."""

    def _script(self) -> Script:
        choices, machine = self._choices, self._machine
        for number in choices.sample(range(PARTITIONS), PARTITIONS):
            yield from self._wait_for_write(number, 0)
            yield choices.uniform(1, 3)
            harm = choices.choice(("loses the folder", "loses the end", "alters a byte"))
            yield from self._stop("stop" if harm == "alters a byte" else choices.choice(("stop", "kill", "power")))
            ends = parse_offsets(machine.disk.read_file(f"{LOG_DIR}/{RECOVERY_POINTS}"))
            end_offset, began_s = ends.get((BASE_TOPIC, number), 0), self.time()
            self._harm(harm, f"{BASE_TOPIC}-{number}")
            self._held_down.clear()
            if choices.random() < 0.5:
                machine.disk.end_after(choices.randrange(1, 30), power=True)
            machine.start()
            yield from self._check(number, end_offset, began_s, is_altered=harm == "alters a byte")

    def _stop(self, how: str) -> Script:
        machine = self._machine
        yield from self._wait_for(lambda: machine.is_idle, "start: the node does not run")
        self._held_down.add(machine)
        machine.end(how)
        yield from self._wait_for(lambda: machine.node is None, "stop: the node still runs")

    def _harm(self, harm: str, folder: str) -> None:
        disk, path = self._machine.disk, f"{LOG_DIR}/{folder}"
        self.harms.append(harm)
        self.trace.note(self._machine.name, harm, folder)
        self._machine.lose([folder] if harm == "loses the folder" else [])
        if harm == "loses the folder":
            return
        segments = sorted(f"{path}/{name}" for name in disk.listdir(path) if name.endswith(".log"))
        segment = [one for one in segments if disk.file_size(one)][0 if harm == "alters a byte" else -1]
        content = bytearray(disk.read_file(segment))
        if harm == "alters a byte":
            content[HEADER_BYTES + 1] ^= 1
        else:
            del content[self._choices.randrange(len(content)) :]
        disk.corrupt(segment, bytes(content))

    def _offsets_since(self, began_s: float, number: int) -> list[int]:
        sent = (one for one in self.ledger.history if isinstance(one, ProducedRecord) and one.began_s >= began_s)
        return [one.offset for one in sent if one.partition[1] == number and one.offset is not None]

    def _wait_for_write(self, number: int, began_s: float) -> Script:
        return self._wait_for(lambda: bool(self._offsets_since(began_s, number)), "writable: no write succeeds")

    def _check(self, number: int, end_offset: int, began_s: float, *, is_altered: bool) -> Script:
        yield from self._wait_for_write(number, began_s)
        first = min(self._offsets_since(began_s, number))
        ensure(first >= end_offset, f"unique: offset {first} was given out again; the log had ended at {end_offset}")

        def is_checked() -> bool:
            node = self._machine.node if self._machine.serves else None
            replica = node.broker.replicas.get(BASE_TOPIC, number) if node else None
            if node is None or replica is None or not replica.awake:
                return False
            damage = node.broker.replicas.damages.in_use(replica)
            if is_altered and not damage and not node.broker.replicas.damages.past_reports:
                return False
            _read_to_end(replica, {one.offset: one.end_offset for one in damage})
            return True

        yield from self._wait_for(is_checked, "sound: no scrub has found the altered byte")


def _read_to_end(replica: Replica, damaged: dict[int, int]) -> None:
    """Read as a consumer that is moved past each damaged range."""
    offset = replica.log.start_offset
    while offset < replica.high_watermark:
        try:
            found = replica.read(offset, 1 << 16, replica.high_watermark, True)
        except WireError as error:
            ensure(error.code == errors.CORRUPT_MESSAGE and offset in damaged, f"sound: offset {offset} is refused")
            offset = damaged[offset]
            continue
        assert found is not None, f"a read at offset {offset} has returned nothing"
        for batch in iter_batches(cast("File", found.file).pread(found.length, found.position)):
            try:
                header = check_batch(batch)
            except WireError:
                ensure(False, f"sound: a consumer has got the damaged batch at offset {offset}")
            offset = header.last_offset + 1
