"""Replacing a file as a whole."""

import pytest

from logctl.common.atomic_write import atomic_write


@pytest.mark.parametrize("durable", [False, True])
def test_a_file_with_the_longest_name_is_replaced_with_the_given_mode(tmp_path, durable):
    path = tmp_path / ("n" * 255)
    path.write_text("old")
    atomic_write(path, "né", 0o600, durable=durable)
    assert (path.read_bytes(), path.stat().st_mode & 0o777, list(tmp_path.iterdir())) == ("né".encode(), 0o600, [path])


def test_a_failed_rename_leaves_no_temporary_file(tmp_path):
    (folder := tmp_path / "folder").mkdir()
    with pytest.raises(IsADirectoryError):
        atomic_write(folder, b"data")
    assert list(tmp_path.iterdir()) == [folder]
