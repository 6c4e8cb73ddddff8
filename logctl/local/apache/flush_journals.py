"""Prepares the log directories of a logctl node that has crashed, so that Apache Kafka finds all their records."""

from __future__ import annotations

import os
from pathlib import Path

from logctl.common.system.process_lock import take_lock


def replay_flush_journals(log_dirs: str) -> None:
    """Replay the flush journals in these directories, given as for log.dirs. A directory that a node has locked is left
    alone, and Apache Kafka reports the lock. Raises DiskFault."""
    from logctl.engine.log.disk import RealDisk
    from logctl.engine.log.journal_files import FOLDER, replay_journal

    for log_dir in filter(None, map(str.strip, log_dirs.split(","))):
        if os.access(Path(log_dir, FOLDER), os.W_OK) and (lock := take_lock(Path(log_dir))) is not None:
            try:
                replay_journal(RealDisk(), log_dir)
            finally:
                os.close(lock)
