"""Locks on files, which must also exclude the `flock` of earlier releases."""

import fcntl
import os

import pytest

from logctl.common.system.files import open_descriptor
from logctl.common.system.locks import is_locked, locked, remove_locked, try_lock


def test_a_lock_excludes_flock_until_its_block_ends(tmp_path):
    path = tmp_path / "lock"
    with locked(path), path.open() as other:
        assert is_locked(path)
        with pytest.raises(BlockingIOError):
            fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
    assert not is_locked(path)


def test_another_probe_is_not_taken_for_the_owner(tmp_path):
    path = tmp_path / "lock"
    probe = open_descriptor(path, os.O_RDONLY | os.O_CREAT)
    assert try_lock(probe, shared=True)
    assert not is_locked(path)
    remove_locked(path, probe)
    assert not path.exists()
