"""The TLS listeners of a real node, with kcat as the client."""

from __future__ import annotations

import subprocess

import pytest
from support.shared.engine_listeners import Listeners, listeners
from support.waiting import settles

__all__ = ["listeners"]


def test_records_of_a_megabyte_pass_tls_both_ways(listeners: Listeners) -> None:
    lines = b"".join(b"%03d" % number + b"x" * 900_000 + b"\n" for number in range(12))
    listeners.kcat("SSL", "-P", "-t", "large", text=lines)
    assert listeners.kcat("SSL", "-C", "-t", "large", "-e", "-q").encode() == lines


def test_a_client_certificate_is_required_where_the_listener_says_so(listeners: Listeners) -> None:
    with pytest.raises(subprocess.CalledProcessError) as refused:
        listeners.kcat("MUTUAL", "-L", "-m", "1")
    assert b"certificate required" in refused.value.stderr
    identity = {"ssl_certificate_location": listeners.ann.certificate, "ssl_key_location": listeners.ann.key}
    assert "1 brokers" in listeners.kcat("MUTUAL", "-L", **identity)


def test_an_expired_client_certificate_is_refused(listeners: Listeners) -> None:
    old = listeners.authority.issue("ann", expired=True)
    with pytest.raises(subprocess.CalledProcessError):
        listeners.kcat("MUTUAL", "-L", "-m", "1", ssl_certificate_location=old.certificate, ssl_key_location=old.key)
    settles(lambda: "certificate verify failed" in listeners.node.diary, True)
