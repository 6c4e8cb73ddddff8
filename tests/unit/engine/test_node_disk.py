"""A removed file loses its name at once, and is freed by another thread."""

import os
import threading

from logctl.engine.storage.node_disk import NodeDisk


def test_the_last_descriptor_is_closed_by_another_thread(tmp_path, monkeypatch):
    closed, close = [], os.close

    def noting(descriptor):
        closed.append((threading.current_thread().name, os.fstat(descriptor).st_nlink))
        close(descriptor)

    (tmp_path / "0.log").write_bytes(b"records")
    monkeypatch.setattr(os, "close", noting)
    disk = NodeDisk()
    for name in ("0.log", "absent"):
        disk.remove(str(tmp_path / name))
    assert list(tmp_path.iterdir()) == []
    disk.close()
    assert closed == [("remove", 0)]
