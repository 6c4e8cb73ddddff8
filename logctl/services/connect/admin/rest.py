"""The REST API of a Connect cluster: requests that outlast a rebalance, and refusals without secrets."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, Literal
from urllib.parse import quote, unquote

from logctl.admin.contexts.record_settings import listed_words
from logctl.admin.contexts.services import service_of
from logctl.admin.contexts.session import Session
from logctl.client.deadline import Backoff
from logctl.common import errors
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, DeadlineExceeded, LogctlError, OperationFailed, Unreachable
from logctl.common.patterns import refuse_regexes
from logctl.security.secrets import Secret
from logctl.services.connect.model.masked_texts import masked_text
from logctl.services.connect.model.masking import MaskingRules
from logctl.services.connect.plugin import CONNECT

if TYPE_CHECKING:
    from logctl.security.http_json import JsonResponse

_MESSAGE_CHARS_MAX: Final = 1000
_LAST_ATTEMPT_S: Final = 0.5
"""With less time left a request is not repeated: its timeout would hide the worker's reason."""
_TRANSIENT: Final = ("timed out", "forward rest request", "rebalanc", "still starting")
"""In the message of a 500: the worker was busy, or its leader away."""


def silent_worker_hint() -> str:
    return (
        f"check the brokers with {Command('cluster health')}, because a Connect worker cannot respond "
        "while its Kafka cluster is down; then check the worker's log and URL"
    )


class NotFound(errors.NotFound):
    """The worker answered 404."""


class ConnectApi:
    """The session's Connect cluster. Raises NoService where none is known."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self.cluster = session.cluster
        self.deadline = session.deadline
        self.service = service_of(session, CONNECT)

    @cached_property
    def context_rules(self) -> MaskingRules:
        """The settings of connectors that the session's properties name as secret or as harmless."""
        origin = self._session.target, self._session.connection_settings
        masked, shown = (listed_words(*origin, f"logctl.connector.{verb}") for verb in ("mask", "show"))
        refuse_regexes(masked, "logctl.connector.mask:")
        refuse_regexes(shown, "logctl.connector.show:")
        return MaskingRules(masked=masked, shown=shown)

    def get(self, path: str, expected: type = dict) -> Any:
        """The document, which must be of the `expected` type. Raises as `send`."""
        document = self.send("GET", path)
        if not isinstance(document, expected):
            raise self._not_connect(path)
        return document

    def find(self, path: str, expected: type = dict) -> Any:
        """As `get`; None for a 404."""
        try:
            return self.get(path, expected)
        except NotFound:
            return None

    def send(
        self, method: str, path: str, body: Any = None, secrets: Iterable[Secret] = (), *, repeatable: bool = False
    ) -> Any:
        """The document of the response. The request is repeated while the workers rebalance. `secrets` are masked in
        errors. Raises NotFound, OperationFailed, and as `JsonService.call`."""
        repeatable = repeatable or method == "GET"
        backoff = Backoff()
        while True:
            try:
                response = self.service.call(method, path, self.deadline, body, repeatable=repeatable)
            except AccessDenied as error:
                raise AccessDenied(masked_text(error.message, secrets), error.hint) from None
            except Unreachable as error:
                if self.deadline.left_s > _LAST_ATTEMPT_S:
                    raise
                raise Unreachable(error.message, silent_worker_hint()) from None
            if response.ok:
                return response.document
            fault = _passing_fault(response)
            if fault == "rebalance" or (repeatable and fault == "busy"):
                backoff.pause(self.deadline.at_most(self.deadline.left_s - _LAST_ATTEMPT_S))
                if self.deadline.left_s > _LAST_ATTEMPT_S:
                    continue
            raise self._refusal(response, path, secrets, repeatable)

    def _refusal(self, response: JsonResponse, path: str, secrets: Iterable[Secret], repeatable: bool) -> LogctlError:
        message = " ".join(masked_text(response.message, secrets).split())[:_MESSAGE_CHARS_MAX]
        message = message.partition(" You can also find the above list of errors")[0]
        if response.status == 404:
            return self._not_connect(path) if response.document is None else NotFound(message)
        if response.status == 400 and response.document is None and not is_addressable(unquote(path.replace("/", ""))):
            return OperationFailed(
                f"the Connect worker's HTTP server refuses the path {path}",
                "use a connector, plugin or logger name without '/', '\\' and '%'",
            )
        if (fault := _passing_fault(response)) == "rebalance":
            return OperationFailed(
                f"the Connect workers did not finish their rebalance {self.deadline.limit}: {message}",
                "repeat the command after the Connect workers' rebalance, or raise --timeout",
            )
        if fault == "busy" and not repeatable:
            return DeadlineExceeded(f"the Connect worker did not confirm the request: {message}", silent_worker_hint())
        if fault == "busy":
            return OperationFailed(f"the Connect worker could not answer the request: {message}", silent_worker_hint())
        return OperationFailed(f"the Connect worker refused the request: {message}")

    def _not_connect(self, path: str) -> OperationFailed:
        return OperationFailed(
            f"the server at {self.service.url} does not answer {path.partition('?')[0]} as a Connect worker does",
            "check the Connect worker's URL, and that the worker has finished starting",
        )


def segment(name: str) -> str:
    """A name as one segment of a path."""
    return name.replace(".", "%2E") if name in (".", "..") else quote(name, safe="", errors="replace")


def is_addressable(name: str) -> bool:
    """Workers of Apache Kafka 4 accept other names in a body, but refuse them in a path."""
    return set(name).isdisjoint("/\\%")


def connector_path(name: str, rest: str = "") -> str:
    return f"/connectors/{segment(name)}{rest}"


def _passing_fault(response: JsonResponse) -> Literal["rebalance", "busy"] | None:
    """Return why a later attempt may succeed. The status alone does not tell: Connect also uses it for other errors."""
    if response.status == 409 and "already exists" not in response.message:
        return "rebalance"
    is_busy = response.status == 500 and any(words in response.message.lower() for words in _TRANSIENT)
    return "busy" if is_busy or response.status in (502, 503, 504) else None
