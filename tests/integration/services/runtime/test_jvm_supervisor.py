"""The supervisor of a service's JVM, with another program in the JVM's place."""

from __future__ import annotations

import signal
from unittest.mock import Mock

import pytest

from logctl.common.errors import OperationFailed
from logctl.services.runtime.jvm_supervisor import JvmSupervisor


def test_the_process_has_ended_when_an_error_of_the_watch_is_raised() -> None:
    watch = Mock(side_effect=OperationFailed("no REST API"))
    with pytest.raises(OperationFailed):
        JvmSupervisor(Mock(), "the JVM", 1.0).run(["sleep", "600"], Mock(), watch)
    [process] = watch.call_args.args
    assert process.returncode == -signal.SIGKILL
