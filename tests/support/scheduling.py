"""The order in which the workers of a run get their tests."""

from __future__ import annotations

from itertools import takewhile
from typing import TYPE_CHECKING

from xdist.scheduler import LoadGroupScheduling

if TYPE_CHECKING:
    from xdist.workermanage import WorkerController


class HalfForInterop(LoadGroupScheduling):
    """Every second worker runs tests/interop and the others run the rest, until either part has no tests left.

    There are two workers for each core, so as many workers as cores run JVMs. A server that a folder's tests share
    also starts in fewer workers.
    """

    def _assign_work_unit(self, node: WorkerController) -> None:
        prefers_interop = int(node.gateway.id.removeprefix("gw")) % 2 == 0
        for group, tests in self.workqueue.items():
            if next(iter(tests)).startswith("tests/interop/") == prefers_interop:
                self.workqueue.move_to_end(group, last=False)
                break
        super()._assign_work_unit(node)

    def _pending_of(self, workload: dict[str, dict[str, bool]]) -> int:
        """Count the unfinished tests, which are in a worker's last groups. xdist visits all groups after each test."""
        return sum(takewhile(bool, (list(tests.values()).count(False) for tests in reversed(workload.values()))))
