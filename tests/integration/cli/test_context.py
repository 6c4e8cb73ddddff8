"""logctl context on a terminal."""

from __future__ import annotations

import fcntl
import os
import subprocess
import sys
import termios

from support.fakes.scripted import ScriptedCluster
from support.shared.cli_context import cluster, home, keep

from logctl.admin.contexts.contexts import Context
from logctl.wire.messages.sasl_authenticate import SaslAuthenticateResponse
from logctl.wire.messages.sasl_handshake import SaslHandshakeResponse

__all__ = ["cluster", "home"]


# -- asking ------------------------------------------------------------------------------------------------------------


def test_a_password_is_asked_for_at_the_terminal_and_not_shown_there(cluster: ScriptedCluster) -> None:
    """Run in a process with a pseudo-terminal that the test controls; stdin is not that terminal."""
    cluster.answer("SaslHandshake", lambda request, version: SaslHandshakeResponse(mechanisms=["PLAIN"]))
    cluster.answer("SaslAuthenticate", lambda request, version: SaslAuthenticateResponse())
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "ann"}
    keep(Context("a", cluster.bootstrap, login), current="a")
    outside, inside = os.openpty()
    command = [sys.executable, "-m", "logctl", "topic", "list", "-o", "name"]
    with subprocess.Popen(
        command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=inside, start_new_session=True,
        preexec_fn=lambda: fcntl.ioctl(inside, termios.TIOCSCTTY, 0),
    ) as process:  # fmt: skip
        os.close(inside)
        assert "password of ann (not shown): " in _until_asked(outside)
        os.write(outside, b"canary-9\n")
        said, _ = process.communicate(timeout=30)
    assert said == b"orders\n"
    assert b"canary" not in _rest(outside)
    (token,) = [request.auth_bytes for name, _, request in cluster.brokers[1].asked if name == "SaslAuthenticate"]
    assert bytes(token) == b"\0ann\0canary-9"
    os.close(outside)


def _until_asked(terminal: int) -> str:
    shown = b""
    while not shown.endswith(b": "):
        shown += os.read(terminal, 1000)
    return shown.decode()


def _rest(terminal: int) -> bytes:
    shown = b""
    try:
        while part := os.read(terminal, 1000):
            shown += part
    except OSError:  # the other end is closed
        pass
    return shown
