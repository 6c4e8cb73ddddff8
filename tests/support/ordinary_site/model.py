"""The description of a story: its topic, its producer, its consumers, and what happens to them."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from support.ordinary_site.journal import Events
    from support.ordinary_site.player import Player
    from support.ordinary_site.truth import Span

FAILING_BROKER: Final = 3
"""The broker whose disk fills, and which stops answering."""


@dataclass(frozen=True)
class Member:
    """A consumer. All client settings that are not named here keep their defaults."""

    library: str
    do: str = "subscribe"
    """Java also has `assign`, `share` and `streams`."""
    work_s: float = 0
    commit_every_s: int = 0
    """For Java and librdkafka: the application commits by itself at this interval. 0 leaves that to the client."""
    on_failure: str = "retry"
    """Java also has `crash` and `hang`."""
    warm_up_s: float = 0
    """For Java: the time that the first record takes."""
    settings: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Story:
    """An application. Its topic and its group have the story's name."""

    name: str
    confirm: Callable[[Events, Span], list[Span]]
    """Returns the times in which the journal shows that the application behaved as the story says."""
    member: Member | None = None
    script: Callable[[Player], None] | None = None
    """Runs in a thread from `Site.play` on."""
    members: int = 1
    """The number of consumers that start with the site."""
    partitions: int = 2
    broker: int | None = None
    """The broker of the topic's only replica. By default every broker has a replica."""
    topic_settings: Mapping[str, str] = field(default_factory=dict)
    records_per_s: float = 2
    record_bytes: int = 100
    record_age_s: float = 0
    backlog: int = 0
    """The number of records that each partition has before the site starts."""
    backlog_age_s: float = 3600
    is_new_group: bool = False
    """Other groups begin with a commit of offset 0, as if they had run before."""
    commit_interval_s: float = 5
