"""Errors as Apache's scripts print them: the broker's own sentence, and the name of the Java class, which scripts look
for."""

from __future__ import annotations

import sys
from datetime import datetime
from typing import Final

from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable

_PACKAGE: Final = "org.apache.kafka.common.errors."
_CLASSES: Final = {
    "TOPIC_ALREADY_EXISTS": "TopicExistsException",
    "INVALID_TOPIC_EXCEPTION": "InvalidTopicException",
    "INVALID_CONFIG": "InvalidConfigurationException",
    "REQUEST_TIMED_OUT": "TimeoutException",
    "NON_EMPTY_GROUP": "GroupNotEmptyException",
    "DUPLICATE_RESOURCE": "DuplicateResourceException",
}


class ScriptFailure(LogctlError):
    """A failure with Apache's own sentence. `java`: the class of the exception there."""

    def __init__(self, message: str, java: str = "java.lang.IllegalArgumentException") -> None:
        super().__init__(message)
        self.java = java


def java_class(error: LogctlError) -> str:
    """The full name of the exception that Apache's client would throw."""
    if isinstance(error, ScriptFailure):
        return error.java
    name = error.kafka_name
    if name in _CLASSES:
        return _PACKAGE + _CLASSES[name]
    if name:
        words = name.removesuffix("_FAILED") if name.endswith("AUTHORIZATION_FAILED") else name
        return f"{_PACKAGE}{words.title().replace('_', '')}Exception"
    if isinstance(error, Unreachable | DeadlineExceeded):
        return f"{_PACKAGE}TimeoutException"
    from logctl.client.connection.link import NotOffered

    lacking = isinstance(error, NotOffered)
    return f"{_PACKAGE}UnsupportedVersionException" if lacking else "java.lang.IllegalArgumentException"


def sentence(error: LogctlError) -> str:
    """What the broker said, or else our own message with its hint."""
    if error.kafka_name and error.kafka_message:
        return error.kafka_message
    return f"{error.message} ({error.hint})" if error.hint else error.message


def log_failure(error: LogctlError, tool: str) -> None:
    """The line that Apache's scripts write to their log, which is stderr. `tool`: the Java class of the script."""
    now = datetime.now().isoformat(" ", "milliseconds").replace(".", ",")
    print(f"[{now}] ERROR {java_class(error)}: {sentence(error)}\n ({tool})", file=sys.stderr)


def print_failure(error: LogctlError) -> int:
    """Print a failure as most scripts do; returns the exit code."""
    print(sentence(error), file=sys.stderr)
    return 1
