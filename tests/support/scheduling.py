"""The order in which the workers of a run with several stages get their tests."""

from __future__ import annotations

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
