"""Fixed answers in place of the functions through which a rule reads a cluster."""

from __future__ import annotations

import re
from types import SimpleNamespace
from typing import Any

import pytest

from logctl.admin.contexts.target import ClusterTarget
from logctl.client.deadline import Deadline
from logctl.wire.primitives import uuid_text


def answer(monkeypatch: pytest.MonkeyPatch, owner: object, **results: object) -> None:
    """Let each named function of a module or class return its result, or raise it if it is an exception."""
    for name, result in results.items():

        def read(*_: object, fixed: object = result, **__: object) -> object:
            if isinstance(fixed, Exception):
                raise fixed
            return fixed

        monkeypatch.setattr(owner, name, read)


def id_text(number: int) -> str:
    return uuid_text(bytes([number]) * 16)


def listed_topic(name: str, number: int = 1) -> Any:
    """Return a topic with one partition and the id `id_text(number)`."""
    return SimpleNamespace(
        name=name, topic_id=bytes([number]) * 16, id_text=id_text(number), partitions=[SimpleNamespace(number=0)]
    )


def fixed_session(*topics: Any, **cluster_fields: object) -> Any:
    """Return a session whose cluster 'here' lists these topics. `shown` collects the notes and warnings."""
    listing, ids = SimpleNamespace(topics=topics), {topic.name: topic.topic_id for topic in topics}
    fields = {"cluster_id": "here", "brokers": {1: None}, "refresh": lambda *_: listing, "topic_ids": ids}
    shown: list[str] = []
    return SimpleNamespace(
        cluster=SimpleNamespace(**fields | cluster_fields),
        deadline=Deadline(60),
        target=ClusterTarget(),
        front_end=SimpleNamespace(note=shown.append, warn=shown.append),
        shown=shown,
    )


def commands_in(text: str) -> list[str]:
    """Return the commands that a message quotes, without the word logctl."""
    return re.findall(r"`logctl ([^`]+)`", text)
