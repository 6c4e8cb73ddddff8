"""One playbook run, and one restart of a node, on a cluster at a time.

The lock is held on a file beside the journal, which holds the owner's name. The kernel releases it with its process,
so a dead owner does not keep it. It excludes runs that share the journal: those of one user on one machine. Other
playbook runs are excluded by the cluster (`playbooks/run_lock`).
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from pathlib import Path

from logctl.common.advice import Command
from logctl.common.errors import Declined
from logctl.common.system.files import open_descriptor
from logctl.common.system.locks import try_lock
from logctl.common.system.private_folders import make_private_folder


def only_run_on(cluster_id: str | None, folder: Path, owner: str) -> AbstractContextManager[None]:
    """Lock the cluster for one playbook run. `folder` is the journal's folder. Raises Declined, naming the owner, while
    another run holds the lock."""
    hint = f"wait for the running playbook to finish; {Command('playbook history')} lists this machine's playbook runs"
    return _locked("cluster", cluster_id, folder, owner, "a playbook is running on this cluster already", hint)


def only_run_of(digest: str, folder: Path) -> AbstractContextManager[None]:
    """Lock a playbook with its cluster and parameters, which `digest` stands for, also during the run's pauses."""
    refusal = "this playbook is running with the same parameters already"
    return _locked("playbook", digest, folder, f"process {os.getpid()}", refusal, "wait for that run to finish")


@contextmanager
def only_restart_on(cluster_id: str | None, folder: Path, node_id: int) -> Iterator[None]:
    """Lock the cluster for the restart of one node. Raises Declined while another node is restarted: both checks before
    the stop could pass at the same time. An unwritable folder, as with LOGCTL_JOURNAL=off, excludes nothing."""
    owner = f"node {node_id}, by process {os.getpid()}"
    hint = "logctl restarts one node at a time: repeat the command when the other restart command has finished"
    with ExitStack() as stack:
        with suppress(OSError):
            stack.enter_context(_locked("restart", cluster_id, folder, owner, "another node is being restarted", hint))
        yield


@contextmanager
def _locked(kind: str, cluster_id: str | None, folder: Path, owner: str, refusal: str, hint: str) -> Iterator[None]:
    name = re.sub(r"[^\w.-]", "_", cluster_id or "unnamed")
    make_private_folder(folder / "running")
    path = folder / "running" / f"{kind}-{name}"
    file = open_descriptor(path, os.O_RDWR | os.O_CREAT)
    try:
        if not try_lock(file):
            holder = os.read(file, 1000).decode(errors="replace").strip() or "another process"
            raise Declined(f"{refusal}: {holder}", hint)
        os.truncate(file, 0)
        os.write(file, owner.encode())
        yield
    finally:
        os.close(file)
