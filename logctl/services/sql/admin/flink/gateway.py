"""A session of Flink's SQL gateway, over its REST API."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from typing import Any, Final, NamedTuple

from logctl.admin.contexts.services import service_of
from logctl.admin.contexts.session import Session
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, DeadlineExceeded, LogctlError, OperationFailed, UsageError
from logctl.security.http_json import JsonService
from logctl.security.secrets import HIDDEN
from logctl.services.sql.plugin import FLINK

LEAST_STATEMENT_S: Final = 180.0
"""The least time for Flink to plan and start a job. The first statement of a JVM takes most of it on a busy machine."""
_POLL_S: Final = 0.05
_CLOSE_S: Final = 5.0
_RESPONSE_S: Final = 30.0
_TASK_START_S: Final = 5.0
"""Cancelling a SELECT while its sink is being opened ends the TaskManager (Flink 2.2). The gateway does not report the
state of tasks, so only a row proves that the sink is open."""
_REASON_CHARACTERS: Final = 500
_HANDLE: Final = re.compile(r"[0-9a-fA-F-]{1,64}")
_NEXT_PAGE: Final = re.compile(r"/result/(\d+)")
_CAUSE: Final = re.compile(r"^(?:Caused by: )?([\w.$]+(?:Exception|Error))(?:: (.*))?$", re.MULTILINE)


class FlinkPage(NamedTuple):
    """A part of a result. `rows`: the kind (INSERT, UPDATE_BEFORE, UPDATE_AFTER, DELETE) and the fields of each row.
    `columns`: the name and Flink's description of the type; empty while the statement is being planned."""

    rows: list[tuple[str, list[Any]]]
    columns: list[tuple[str, dict[str, Any]]]
    is_last: bool


class FlinkOperation:
    """A statement that the gateway has accepted. `is_pending`: Flink may still be planning or submitting it."""

    def __init__(self, session: FlinkSession, path: str) -> None:
        self._session = session
        self._path = path
        self._token = 0
        self.is_pending = True
        self._task_start = Deadline(_TASK_START_S)

    @property
    def is_starting(self) -> bool:
        """Whether the job of a SELECT cannot be cancelled safely yet."""
        return self.is_pending or not self._task_start.expired

    def next_page(self, deadline: Deadline) -> FlinkPage:
        """Does not wait for rows. Raises OperationFailed with Flink's reason if the statement has failed."""
        try:
            document = self._session.call("GET", f"{self._path}/result/{self._token}?rowFormat=JSON", deadline)
        except OperationFailed:
            self.is_pending = False
            self._task_start.cancel()
            raise
        if self.is_pending:
            self._task_start.renew()
        self.is_pending = document.get("resultType") == "NOT_READY"
        try:
            results, following = document.get("results") or {}, _NEXT_PAGE.search(document.get("nextResultUri") or "")
            rows = [(row["kind"], list(row["fields"])) for row in results.get("data") or ()]
            columns = [(column["name"], column["logicalType"]) for column in results.get("columns") or ()]
            is_last = document["resultType"] == "EOS" or following is None
        except KeyError, TypeError, AttributeError:
            raise self._session.not_a_gateway() from None
        self._token = int(following[1]) if following else self._token
        if rows or is_last:
            self._task_start.cancel()
        return FlinkPage(rows, columns, is_last)

    def await_start(self, deadline: Deadline) -> None:
        """Discards rows. Closing a session interrupts a submission, and Flink then runs the job without an owner."""
        self._session.reconnect()
        with suppress(LogctlError):
            while self.is_starting and not deadline.expired:
                self.next_page(deadline.at_most(_RESPONSE_S))
                deadline.pause(_POLL_S if self.is_starting else 0)

    def pages(self, deadline: Deadline) -> Iterator[FlinkPage]:
        """Up to the last page. Raises DeadlineExceeded and Cancelled."""
        while True:
            page = self.next_page(deadline)
            yield page
            if page.is_last:
                return
            if not page.rows and not page.columns:
                deadline.pause(_POLL_S)
            if deadline.cancelled:
                raise Cancelled("the command was cancelled while Flink was running a statement")
            if deadline.left_s < 2 * _POLL_S:
                raise DeadlineExceeded(
                    f"Flink did not finish a statement {deadline.limit}",
                    f"run {Command('sql query list')} to see the state of the queries, and allow more time with "
                    "--timeout",
                )


class FlinkSession:
    """A context manager. The tables of a session end with it; the jobs of its INSERT statements go on.

    `secrets`: texts in the statements that no error may show."""

    def __init__(
        self, service: JsonService, settings: Mapping[str, str], deadline: Deadline, secrets: Collection[str] = ()
    ) -> None:
        self._service = service
        self._secrets = sorted(secrets, key=len, reverse=True)
        opened = self.call("POST", "/v2/sessions", deadline, {"sessionName": "logctl", "properties": dict(settings)})
        self._path = f"/v2/sessions/{self._handle(opened, 'sessionHandle')}"

    def __enter__(self) -> FlinkSession:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Also cancels the jobs of SELECT statements. The gateway ends an idle session itself."""
        with suppress(LogctlError):
            self.reconnect()
            self._service.call("DELETE", self._path, Deadline(_CLOSE_S), repeatable=True)

    def reconnect(self) -> None:
        """An interrupted request may have left its response unread."""
        self._service.close()

    def start(self, statement: str, deadline: Deadline) -> FlinkOperation:
        accepted = self.call("POST", f"{self._path}/statements", deadline, {"statement": statement})
        return FlinkOperation(self, f"{self._path}/operations/{self._handle(accepted, 'operationHandle')}")

    def execute(self, statement: str, deadline: Deadline) -> list[list[Any]]:
        """The rows of a statement that ends by itself."""
        return [fields for page in self.start(statement, deadline).pages(deadline) for _, fields in page.rows]

    def call(self, method: str, path: str, deadline: Deadline, body: object = None) -> dict[str, Any]:
        response = self._service.call(method, path, deadline, body)
        errors = response.document.get("errors") if isinstance(response.document, dict) else None
        if not response.ok and isinstance(errors, list) and response.status != 404:
            cause = self._concealed(decisive_cause("\n".join(map(str, errors))))
            raise OperationFailed(
                f"Flink failed: {cause[:_REASON_CHARACTERS]}{'...' * (len(cause) > _REASON_CHARACTERS)}",
                f"see the log of the SQL gateway at {self._service.url} (for a local Flink: `logctl service logs`)",
            )
        if not response.ok or not isinstance(response.document, dict):
            raise self.not_a_gateway(f" ({response.status} {response.reason})")
        return response.document

    def not_a_gateway(self, status: str = "") -> OperationFailed:
        return OperationFailed(
            f"{self._service.url} does not respond like a Flink SQL gateway{status}",
            "give the URL of the SQL gateway's REST endpoint, not that of the JobManager",
        )

    def _handle(self, document: Mapping[str, Any], name: str) -> str:
        handle = document.get(name)
        if not isinstance(handle, str) or not _HANDLE.fullmatch(handle):
            raise self.not_a_gateway()
        return handle

    def _concealed(self, text: str) -> str:
        for secret in self._secrets:
            text = text.replace(secret, HIDDEN)
        return text


def gateway_of(session: Session) -> JsonService:
    """Raises the errors of `service_of`, and UsageError."""
    service = service_of(session, FLINK)
    if len(service.urls) > 1:
        raise UsageError(
            f"several Flink SQL gateway URLs are configured: {', '.join(service.urls)}",
            "give only one Flink SQL gateway URL: a session exists only on the gateway that opened it",
        )
    return service


def decisive_cause(trace: str) -> str:
    """The innermost exception of a Java stack trace that has a message."""
    causes = [(name.rpartition(".")[2], message.strip()) for name, message in _CAUSE.findall(trace)]
    name, message = next((cause for cause in reversed(causes) if cause[1]), causes[-1] if causes else ("", ""))
    return f"{message} ({name})" if message else name or trace.strip().partition("\n")[0]
