"""What to do about an error, for errors that come without a hint."""

from __future__ import annotations

import re
from typing import Final

from logctl.common.advice import Command
from logctl.common.errors import LogctlError, PartialFailure

_NOT_AUTHORIZED: Final = re.compile(r"\b([A-Z_]+)_AUTHORIZATION_FAILED\b")


def denied_resource(text: str) -> str:
    """Return the type of resource ('transactional id') for which a broker's error in the text denies access, or ''.
    Recordings and joined failures keep only the text of an error."""
    refused = _NOT_AUTHORIZED.search(text)
    return refused[1].lower().replace("_", " ") if refused else ""


def hint_of(error: LogctlError) -> str:
    """Return the error's own hint, or else the hint for a missing permission; empty without either."""
    texts = [error.message, error.kafka_name, *(error.failures if isinstance(error, PartialFailure) else ())]
    if error.hint or not (resource := denied_resource(" ".join(texts))):
        return error.hint
    command = Command("acl explain --principal User:NAME")
    return f"your Kafka user lacks a permission on the {resource}; an administrator finds the ACL with {command}"
