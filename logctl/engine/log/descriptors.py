"""The budget of file descriptors that the sockets and the logs of a node share.

The kernel assigns the lowest free descriptor, so the number of a new descriptor shows how many are in use, by any
thread. Each use of descriptors ends at a number of its own. From the lowest number to the highest:

    clients            further connections of clients are refused
    nodes              further connections on listeners between nodes are refused
    held files         a segment stays open for a flush or a response only below this number
    cached files       above this number the logs close most of the segments that they keep open
    the limit          the rest is for files that are open for a moment, and for connections to other nodes
"""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.common.system.process_usage import max_open_files

USUAL_LIMIT: Final = 1024


class DescriptorBudget(NamedTuple):
    """The ends of the uses under a limit of open files."""

    limit: int = USUAL_LIMIT

    @classmethod
    def of_process(cls) -> DescriptorBudget:
        return cls(max_open_files() or USUAL_LIMIT)

    @property
    def reserve(self) -> int:
        """The descriptors that nothing keeps for long."""
        return max(self.limit // 16, min(32, self.limit // 8), 1)

    @property
    def clients_end(self) -> int:
        return self.nodes_end - self.reserve // 2

    @property
    def nodes_end(self) -> int:
        return self.limit - 2 * self.reserve

    @property
    def held_files_end(self) -> int:
        return self.nodes_end + self.reserve // 2

    @property
    def cached_files_end(self) -> int:
        return self.limit - self.reserve
