"""What to do about an error, for errors that come without a hint."""

from __future__ import annotations

import re
from typing import Final

from logctl.common.errors import LogctlError, PartialFailure

_NOT_AUTHORIZED: Final = re.compile(r"\b([A-Z_]+)_AUTHORIZATION_FAILED\b")


def hint_of(error: LogctlError) -> str:
    """The error's own hint, or else the hint for a missing permission; empty without either."""
    texts = [error.message, error.kafka_name, *(error.failures if isinstance(error, PartialFailure) else ())]
    refused = _NOT_AUTHORIZED.search(" ".join(texts))
    if error.hint or refused is None:
        return error.hint
    resource = refused[1].lower().replace("_", " ")
    return f"your Kafka user lacks a permission on the {resource}; `logctl acl explain` shows which ACL is needed"
