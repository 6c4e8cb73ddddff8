"""What a decision sees, and what it answers.

A decision is a plain function (controller, request) -> Decision. It reads the working image, which already includes
records that are not committed yet (two creations of one name must not both succeed), and changes nothing. Whoever
called it appends the records, replays them, and gives the response once they are committed.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from logctl.engine.controller.image import EMPTY, Image
from logctl.engine.controller.topic_configs import TopicConfigReader


class TokenSettings(NamedTuple):
    """Of delegation tokens, which are off without a key. `period_ms`: how long one holds until it is renewed."""

    secret_key: bytes = b""
    period_ms: int = 0
    lifetime_max_ms: int = 0


class ControllerSettings(NamedTuple):
    """The node's settings that decisions depend on.

    `server_values` are settings the operator gave, by Apache's names. `check_broker_configs` is given a broker's id, or
    an empty text for all brokers, and its dynamic configs before and after a change, and raises WireError when they may
    not change like that. `broker_list_default` answers the default of a broker setting that is a list, None
    for others; `limit` the value of a broker setting that is a number.
    """

    cluster_id: str = ""
    default_partitions: int = 1
    default_replication_factor: int = 1
    delete_topics: bool = True
    server_values: Mapping[str, str] = EMPTY
    check_broker_configs: Callable[[str, Mapping[str, str], Mapping[str, str]], None] = lambda name, before, after: None
    broker_list_default: Callable[[str], str | None] = lambda name: None
    limit: Callable[[str], int | None] = lambda name: None
    tokens: TokenSettings = TokenSettings()
    has_remote_storage: bool = False


class Controller(NamedTuple):
    """Everything a decision may look at. `next_offset` is where its first record will lie in the metadata log."""

    image: Image
    now_ms: int
    """The wall time."""
    next_offset: int
    new_uuid: Callable[[], bytes]
    rules: ControllerSettings = ControllerSettings()
    count_partitions: Callable[[int], None] = lambda count: None
    """Called before so many partitions are created or deleted. Raises WireError when that is above a quota."""

    @property
    def topic_configs(self) -> TopicConfigReader:
        """The configs of topics, as they hold on brokers that set none of their own."""
        return TopicConfigReader(self.image, self.rules.server_values)


class Decision[Response](NamedTuple):
    """`records` are appended together: all of them are committed or none. `response` leaves when they are."""

    records: list[Any]
    response: Response
