"""Simulated clients whose behaviour is a generator: for protocols of many steps, such as transactions."""

from __future__ import annotations

from collections.abc import Callable, Generator
from typing import Any, Final, NamedTuple

from logctl.engine.simulation.client_ledger import Partition
from logctl.engine.simulation.clients import SimulatedClient, SimulationContext
from logctl.engine.simulation.routes import RoutedSession
from logctl.wire import errors
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest
from logctl.wire.schema import Message

GROUP: Final = 0
TRANSACTION: Final = 1
_RETRIABLE: Final = frozenset(
    {
        errors.CONCURRENT_TRANSACTIONS,
        errors.COORDINATOR_LOAD_IN_PROGRESS,
        errors.COORDINATOR_NOT_AVAILABLE,
        errors.KAFKA_STORAGE_ERROR,
        errors.NETWORK_EXCEPTION,
        errors.NOT_COORDINATOR,
        errors.NOT_ENOUGH_REPLICAS,
        errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
        errors.NOT_LEADER_OR_FOLLOWER,
        errors.REQUEST_TIMED_OUT,
        errors.UNKNOWN_TOPIC_ID,
        errors.UNKNOWN_TOPIC_OR_PARTITION,
        errors.UNSTABLE_OFFSET_COMMIT,
    }
)


class CoordinatorOf(NamedTuple):
    """`key_type` is GROUP or TRANSACTION."""

    key_type: int
    key: str


class ScriptedRequest(NamedTuple):
    """A request to a coordinator, to the leader of a partition, to a node by its id, or to any node. `code_of` finds
    the error code in the response."""

    target: CoordinatorOf | Partition | int | None
    body: Message
    version: int
    code_of: Callable[[Any], int] = lambda response: response.error_code


type Script[Result] = Generator[ScriptedRequest | None, Any, Result]
"""Yields a call and gets the response, which is None without a connection; or yields None to wait for a turn."""


class ScriptedClient(SimulatedClient):
    """Runs `script`, one request at a time."""

    session: RoutedSession

    def __init__(self, world: SimulationContext, name: str) -> None:
        super().__init__(world, name)
        self.lost_responses = 0
        self._script = self.script()
        self._is_waiting = False
        self._coordinators: dict[CoordinatorOf, int] = {}

    def script(self) -> Script[None]:
        raise NotImplementedError

    def act(self) -> None:
        if not self._is_waiting:
            self._resume(None)

    def disconnected(self) -> None:
        self.lost_responses += self._is_waiting
        self._is_waiting = False

    def _resume(self, response: Any) -> None:
        call = self._script.send(response)
        self._is_waiting = call is not None and self._send(call)

    def _send(self, call: ScriptedRequest) -> bool:
        session, (target, body, version, _) = self.session, call
        if target is None:
            session.ask(body, version, self._resume)
        elif isinstance(target, CoordinatorOf | int):
            node_id = target if isinstance(target, int) else self._coordinators[target]
            if not session.reaches(node_id):
                return False
            session.ask_node(node_id, body, version, self._resume)
        elif session.reaches_leader(target):
            session.ask_leader(target, body, version, self._resume)
        else:
            return False
        return True

    def sleep(self, seconds: float) -> Script[None]:
        until_s = self.world.time() + seconds
        while self.world.time() < until_s:
            yield None

    def attempt(self, call: ScriptedRequest) -> Script[tuple[int, Any]]:
        """Send a request once. Returns the error code and the response; NETWORK_EXCEPTION and None without one."""
        target = call.target
        is_known = not isinstance(target, CoordinatorOf) or (yield from self._find(target))
        response = (yield call) if is_known else None
        code = errors.NETWORK_EXCEPTION if response is None else call.code_of(response)
        if code and response is not None:
            self.note("refused", f"{type(call.body).__name__.removesuffix('Request')} {errors.describe(code).name}")
        if (self.session.wrong_node(code) or response is None) and isinstance(target, CoordinatorOf):
            self._coordinators.pop(target, None)
        return code, response

    def request(self, call: ScriptedRequest, attempts: int = 30) -> Script[Any]:
        """Repeat a request after retriable errors. Returns the response without an error, or None."""
        for _ in range(attempts):
            code, response = yield from self.attempt(call)
            if code not in _RETRIABLE:
                return None if code else response
            if response is not None:
                yield None
        return None

    def _find(self, target: CoordinatorOf) -> Script[bool]:
        if target not in self._coordinators:
            response = yield ScriptedRequest(
                None, FindCoordinatorRequest(key_type=target.key_type, coordinator_keys=[target.key]), 6
            )
            if response is None or response.coordinators[0].error_code:
                yield None
                return False
            self._coordinators[target] = response.coordinators[0].node_id
        return True
