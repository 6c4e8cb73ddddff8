"""The file in which all applications of the site record what they did.

A line is `TIME STORY EVENT NUMBER`, with the time in seconds since the epoch. For an event that concerns a record, the
number is the record's sequence number in its story. Each process appends whole lines, so no lock is needed.
"""

from __future__ import annotations

import os
import time
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple


class Event(NamedTuple):
    at_s: float
    number: int = 0


Events = defaultdict[str, list[Event]]
"""The events of a story by name, the oldest first."""


class Journal:
    def __init__(self, path: Path) -> None:
        self.path = path
        self._descriptor = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)

    def note(self, story: str, event: str, number: int = 0) -> None:
        os.write(self._descriptor, f"{time.time():.3f} {story} {event} {number}\n".encode())

    def close(self) -> None:
        os.close(self._descriptor)


def read_journal(path: Path) -> defaultdict[str, Events]:
    """Return the events by story, without a last line that is still being written."""
    stories: defaultdict[str, Events] = defaultdict(lambda: defaultdict(list))
    for line in path.read_text().split("\n")[:-1]:
        at_s, story, event, number = line.split()
        stories[story][event].append(Event(float(at_s), int(number)))
    return stories
