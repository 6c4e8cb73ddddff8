"""Which topic names are allowed (the rules of org.apache.kafka.common.internals.Topic)."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from itertools import chain
from typing import Any, Final

from logctl.wire import errors
from logctl.wire.errors import WireError

MAX_LENGTH: Final = 249
METADATA_TOPIC: Final = "__cluster_metadata"
TRANSACTION_TOPIC: Final = "__transaction_state"
SHARE_STATE_TOPIC: Final = "__share_group_state"
INTERNAL_TOPICS: Final = frozenset({"__consumer_offsets", TRANSACTION_TOPIC, SHARE_STATE_TOPIC})
_LEGAL: Final = re.compile(r"[a-zA-Z0-9._-]+")


def check_topic_name(name: str) -> None:
    """Raises WireError INVALID_TOPIC_EXCEPTION with a sentence, or INVALID_REQUEST for the metadata log's own name."""
    if name == METADATA_TOPIC:
        raise WireError(
            errors.INVALID_REQUEST, f"{METADATA_TOPIC} is reserved for cluster metadata and cannot be created"
        )
    reason = _objection(name)
    if reason:
        raise WireError(errors.INVALID_TOPIC_EXCEPTION, f"Topic name is invalid: {reason}")


def why_absent(name: str) -> int:
    """The error code for a topic that does not exist: it may be one that cannot."""
    return errors.INVALID_TOPIC_EXCEPTION if _objection(name) else errors.UNKNOWN_TOPIC_OR_PARTITION


def _objection(name: str) -> str:
    if not name:
        return "the name is empty"
    if name in (".", ".."):
        return f"'{name}' is a reserved directory name"
    if len(name) > MAX_LENGTH:
        return f"the name has {len(name)} characters, but at most {MAX_LENGTH} are allowed"
    if not _LEGAL.fullmatch(name):
        return f"'{name}' contains characters other than ASCII letters, digits, '.', '_' and '-'"
    return ""


def collision(name: str, taken: Mapping[str, Any] | Iterable[str]) -> str | None:
    """An existing name that differs from this one only in '.' against '_': metrics could not tell the two apart."""
    folded = _fold(name)
    if folded == name and "_" not in name:
        return None
    length = len(name)
    return next((other for other in taken if len(other) == length and other != name and _fold(other) == folded), None)


def case_collision(name: str, taken: Iterable[str]) -> str | None:
    """Return an existing or internal name that differs from this name only in case."""
    lowered = name.lower()
    others = chain(taken, INTERNAL_TOPICS, (METADATA_TOPIC,))
    return next((other for other in others if other != name and other.lower() == lowered), None)


def _fold(name: str) -> str:
    return name.replace(".", "_")
