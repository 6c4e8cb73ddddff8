"""A simulated object store, and the jobs of a node that use it, without threads.

Theory of operation. Each request to the store takes virtual time, during which anything may happen, also the end of the
process. The work of a job is a blocking function, so it is *replayed*: at a request that is not answered yet the work
is abandoned, and after the request's delay it runs again from its beginning, with the recorded answers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any, Final

from logctl.common.errors import LogctlError
from logctl.engine.broker.jobs import JobCancelled, PooledJob
from logctl.engine.simulation.client_ledger import ensure
from logctl.tier.store import ObjectMissing, StoredObject, StoreFault

if TYPE_CHECKING:
    from logctl.engine.simulation.node import ProcessLoop

STORE_URL: Final = "file:///simulated"
STORE_FAULTS: Final = ("slow", "away", "read-only", "refuses some", "loses responses", "replaced")
"""A store that is replaced has no object when a node asks for its size, as a node does before it writes."""
_DELAY_S: Final = 0.01
_SLOW_S: Final = 1.5


def stem_of(key: str) -> str:
    """The part of the key that the objects of a segment share."""
    return key.rpartition(".")[0]


class SimulatedBucket:
    """The objects of a cluster. `changed` is called with the id of the node that has put or deleted objects."""

    def __init__(self, changed: Callable[[int, str], None]) -> None:
        self.objects: dict[str, bytes] = {}
        self.faults: dict[int, str] = {}
        """By node, one of STORE_FAULTS."""
        self.deletions = 0
        self.late: dict[str, SimulatedJobs] = {}
        """The segments that got an object after their deletion had begun, and the process that has put it."""
        self.harmed: dict[str, bytes] = {}
        """The objects that are lost or damaged, with their former content."""
        self.read_stems: set[str] = set()
        """The segments of which a node has asked for an object."""
        self._deleted: set[str] = set()
        self._changed = changed

    def put(self, jobs: SimulatedJobs, key: str, content: bytes) -> None:
        self.objects[key] = content
        self.harmed.pop(key, None)
        if stem_of(key) in self._deleted:
            self.late[stem_of(key)] = jobs
        self._changed(jobs.node_id, f"put {key}")

    def delete(self, jobs: SimulatedJobs, keys: Sequence[str]) -> None:
        self.deletions += 1
        self._deleted.update(map(stem_of, keys))
        for key in keys:
            self.harmed.pop(key, None)
            if self.objects.pop(key, None) is not None:
                self._changed(jobs.node_id, f"deleted {key}")

    def harm(self, key: str, random: Random) -> str:
        """Lose an object, shorten it, or change a byte. Returns which of these it was."""
        content = self.harmed[key] = self.objects.pop(key)
        how, at = random.choice(("loses", "shortens", "changes", "changes")), random.randrange(len(content))
        if how == "shortens":
            self.objects[key] = content[:at]
        elif how == "changes":
            self.objects[key] = content[:at] + bytes([content[at] ^ 0x80]) + content[at + 1 :]
        return how

    def restore(self, key: str) -> None:
        """Put a harmed object back, as from a backup."""
        self.objects[key] = self.harmed.pop(key)


class _RequestPending(BaseException):
    """Abandons the work of a job until its next request is due."""


@dataclass(slots=True)
class _Replay:
    """`answers`: the results and errors of the job's requests so far. `is_due`: the next request is answered now."""

    job: PooledJob[Any]
    faults_at_start: dict[int, str]
    answers: list[Any] = field(default_factory=list)
    position: int = 0
    is_due: bool = False


class SimulatedJobs:
    """The `JobRunner` and the `ObjectStore` of one process."""

    url = STORE_URL

    def __init__(
        self, bucket: SimulatedBucket, node_id: int, loop: ProcessLoop, random: Random, after_report: Callable[[], None]
    ) -> None:
        self.node_id = node_id
        self.loop = loop
        self._bucket = bucket
        self._random = random
        self._after_report = after_report
        self._current: _Replay | None = None

    # The runner.

    def start(self, job: PooledJob[Any]) -> None:
        self.loop.call_later(self._random.random() * _DELAY_S, self._run, _Replay(job, self._bucket.faults))

    def _run(self, replay: _Replay) -> None:
        self._current, replay.position = replay, 0
        try:
            report = replay.job.run(partial(self._rest, replay))
        except _RequestPending:
            replay.is_due = True
            self.loop.call_later(self._delay_s(), self._run, replay)
        else:
            self.loop.call_later(self._delay_s(), self._report, report)
        finally:
            self._current = None

    def _delay_s(self) -> float:
        return self._random.random() * (_SLOW_S if self._bucket.faults.get(self.node_id) == "slow" else _DELAY_S)

    def _rest(self, replay: _Replay, size_bytes: int) -> None:
        if replay.job.is_cancelled and replay.position >= len(replay.answers) and not replay.is_due:
            raise JobCancelled

    def _report(self, report: Callable[[], None]) -> None:
        report()
        self._after_report()

    def _request(self, carry_out: Callable[[], Any], *, writes: bool = False) -> Any:
        replay = self._current
        assert replay is not None, "the store was used outside of a job"
        if replay.position == len(replay.answers):
            if not replay.is_due:
                raise _RequestPending
            replay.is_due = False
            try:
                replay.answers.append(self._attempt(carry_out, writes=writes))
            except LogctlError as error:
                replay.answers.append(error)
        answer = replay.answers[replay.position]
        replay.position += 1
        if isinstance(answer, LogctlError):
            raise answer
        return answer

    def _attempt(self, carry_out: Callable[[], Any], *, writes: bool) -> Any:
        fault, is_hit = self._bucket.faults.get(self.node_id), self._random.random() < 0.4
        if fault == "away" or (fault == "read-only" and writes) or (fault == "refuses some" and is_hit):
            raise StoreFault(f"The simulated object store has failed with an injected fault: {fault}")
        if fault == "replaced" and writes:
            assert self._current is not None
            is_late = self._current.faults_at_start is not self._bucket.faults
            ensure(is_late, f"own store: node {self.node_id} writes to an empty folder in the place of its store")
            raise StoreFault("The simulated object store was replaced during a job")
        answer = carry_out()
        if fault == "loses responses" and is_hit:
            raise StoreFault(f"Injected fault: an object store {'write' if writes else 'read'} lost its response")
        return answer

    # The store.

    def put(self, key: str, parts: Iterable[bytes], size_bytes: int) -> None:
        def carry_out() -> None:
            content = b"".join(parts)
            assert len(content) == size_bytes, f"{key} has {len(content)} bytes instead of {size_bytes}"
            self._bucket.put(self, key, content)

        self._request(carry_out, writes=True)

    def get(self, key: str, position: int = 0, length: int | None = None) -> bytes:
        content: bytes = self._request(partial(self._content, key))
        return content[position:][:length]

    def size(self, key: str) -> int:
        def carry_out() -> int:
            if self._bucket.faults.get(self.node_id) == "replaced":
                raise ObjectMissing(self.url, key)
            return len(self._content(key))

        size_bytes: int = self._request(carry_out)
        return size_bytes

    def delete(self, keys: Sequence[str]) -> None:
        """In two steps, so that a fault can leave some of the objects."""
        for some in (keys[::2], keys[1::2]):
            if some:
                self._request(partial(self._bucket.delete, self, some), writes=True)

    def folders(self, folder: str = "") -> list[str]:
        below = (found.key.removeprefix(f"{folder}/") for found in self.objects(folder))
        return sorted({key.partition("/")[0] for key in below if "/" in key})

    def objects(self, folder: str) -> Iterator[StoredObject]:
        listed = self._request(lambda: list(self._bucket.objects.items()))
        prefix = f"{folder}/" if folder else ""
        return (StoredObject(key, len(content), 0) for key, content in listed if key.startswith(prefix))

    def _content(self, key: str) -> bytes:
        self._bucket.read_stems.add(stem_of(key))
        if key not in self._bucket.objects:
            raise ObjectMissing(self.url, key)
        return self._bucket.objects[key]
