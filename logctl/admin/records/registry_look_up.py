"""A short question to the schema registry, for checks that must not delay a command."""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextvars import copy_context
from typing import TYPE_CHECKING

from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.schemas.registry_client import SchemaRegistryClient
    from logctl.security.http_json import JsonService


def look_up[Answer](
    find: Callable[[], JsonService | None], question: Callable[[SchemaRegistryClient], Answer], wait_s: float
) -> tuple[Answer | None, str]:
    """Return the answer of the registry that `find` returns, or None and the reason why there is no answer.

    A thread asks, because a deadline limits neither name resolution nor a login. The thread closes the service.
    """
    results: list[tuple[Answer | None, str]] = []

    def ask() -> tuple[Answer | None, str]:
        if (service := find()) is None:
            return None, "no schema registry is known; --registry URL names the target's registry"
        from logctl.schemas.registry_client import SchemaRegistryClient

        try:
            return question(SchemaRegistryClient(service, Deadline(wait_s))), ""
        finally:
            service.close()

    def run() -> None:
        try:
            results.append(ask())
        except (LogctlError, OSError) as error:
            results.append((None, error.message if isinstance(error, LogctlError) else str(error)))

    thread = threading.Thread(target=run, name="schema registry look-up", daemon=True, context=copy_context())
    thread.start()
    thread.join(wait_s)
    return results[0] if results else (None, "the schema registry did not answer in time")
