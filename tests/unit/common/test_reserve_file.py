"""Writes that take their space from the reserve file."""

from __future__ import annotations

import errno
import os

import pytest

from logctl.common.reserve_file import RESERVE_FILE, fill_reserve, with_reserve

MIB = 1 << 20


@pytest.fixture
def reserve(tmp_path):
    (tmp_path / "node-1").mkdir()
    fill_reserve(str(tmp_path / "node-1"), MIB)
    return tmp_path / "node-1" / RESERVE_FILE


def failing(times, code=errno.ENOSPC):
    codes = [code] * times

    def write():
        if codes:
            raise OSError(codes.pop(), "refused")
        return "written"

    return write


@pytest.mark.parametrize("name", ["options.json", "node-1/checkpoint", "node-1/orders-0/0.log"])
def test_a_write_releases_growing_pieces_until_it_succeeds(tmp_path, reserve, name):
    assert with_reserve(tmp_path / name, 100, failing(2)) == "written"
    assert reserve.stat().st_size == MIB - 4096 - 8192


@pytest.mark.parametrize(
    ("size_bytes", "code", "left_bytes"),
    [(100, errno.ENOSPC, 0), (MIB // 2, errno.ENOSPC, MIB), (100, errno.EIO, MIB)],
    ids=["used up", "a large write", "another fault"],
)
def test_a_write_that_the_reserve_cannot_help_fails(reserve, size_bytes, code, left_bytes):
    with pytest.raises(OSError, match="refused"):
        with_reserve(reserve.with_name("file"), size_bytes, failing(100, code))
    assert reserve.stat().st_size == left_bytes


def test_the_file_is_written_where_the_system_cannot_allocate(reserve, monkeypatch):
    monkeypatch.delattr(os, "posix_fallocate", raising=False)
    fill_reserve(str(reserve.parent), 3 * MIB + 1)
    assert reserve.stat().st_size == 3 * MIB + 1
