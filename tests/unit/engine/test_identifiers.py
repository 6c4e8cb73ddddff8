"""The ids that a node draws for its cluster, topics and log directories."""

import os

from logctl.common.identifiers import new_cluster_id


def test_an_id_that_a_command_line_would_take_for_an_option_is_drawn_again(monkeypatch):
    drawn = iter([b"\xf8" + bytes(15), b"\xfb" + bytes(15), bytes(16)])  # "-A", "-w", "AA"
    monkeypatch.setattr(os, "urandom", lambda count: next(drawn))
    assert new_cluster_id() == "AAAAAAAAQACAAAAAAAAAAA"
