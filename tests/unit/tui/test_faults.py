"""The dashboard on a broker that never answers."""

from __future__ import annotations

import socket

import pytest
from support.dashboard import dashboard


@pytest.mark.slow
def test_a_broker_that_never_answers_leaves_a_usable_screen():
    with socket.create_server(("127.0.0.1", 0)) as silent, dashboard(_address(silent), "topics") as dash:
        assert "reading" in dash.text()
        dash.press("?")
        dash.wait_for("Every view")


def _address(server):
    return f"127.0.0.1:{server.getsockname()[1]}"
