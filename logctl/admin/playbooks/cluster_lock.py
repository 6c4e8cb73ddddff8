"""One run of a playbook on a cluster at a time.

The lock is `flock` on a file beside the journal, which holds the owner's name. The kernel releases it with its process,
so a dead owner does not keep it. It excludes runs that share the journal: those of one user on one machine. Others are
excluded by the cluster (`group_lock`).
"""

from __future__ import annotations

import fcntl
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from logctl.errors import Declined


@contextmanager
def only_run_on(cluster_id: str | None, folder: Path, owner: str) -> Iterator[None]:
    """Hold the cluster. `folder`: of the journal. Raises Declined, naming the owner, while another run has it."""
    name = re.sub(r"[^\w.-]", "_", cluster_id or "unnamed")
    (folder / "running").mkdir(parents=True, exist_ok=True, mode=0o700)
    path = folder / "running" / f"cluster-{name}"
    file = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            holder = os.pread(file, 1000, 0).decode(errors="replace").strip() or "another process"
            raise Declined(
                f"a playbook is running on this cluster already: {holder}",
                "wait for that run to finish; see `logctl playbook history`",
            ) from None
        os.truncate(file, 0)
        os.pwrite(file, owner.encode(), 0)
        yield
    finally:
        os.close(file)
