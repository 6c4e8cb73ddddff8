"""Random ids for clusters, topics and log directories."""

from __future__ import annotations

import base64
import os


def new_cluster_id() -> str:
    """A version 4 UUID in Kafka's spelling. It never starts with a dash, which tools would take for an option."""
    while True:
        made = bytearray(os.urandom(16))
        made[6] = made[6] & 0x0F | 0x40
        made[8] = made[8] & 0x3F | 0x80
        if not (text := base64.urlsafe_b64encode(made).rstrip(b"=").decode()).startswith("-"):
            return text


def new_uuid() -> bytes:
    """The sixteen bytes of such an id."""
    return base64.urlsafe_b64decode(f"{new_cluster_id()}==")
