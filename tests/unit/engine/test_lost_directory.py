"""A node notices on a real disk that its log directory was deleted or replaced."""

import shutil

import pytest

from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings
from logctl.engine.log.disk import RealDisk
from logctl.engine.storage.log_dir_setup import LogDirSetup


@pytest.mark.parametrize("is_replaced", [False, True])
def test_the_lock_and_an_open_file_belong_only_to_the_original_directory(tmp_path, is_replaced):
    directory = tmp_path / "node-1"
    texts = {"node.id": "1", "log.dirs": str(directory)}
    settings = Settings.of([ConfigFileEntry(name, text, name) for name, text in texts.items()])
    setup = LogDirSetup(settings, RealDisk(), lambda *_: None)
    assert not setup.holds_first
    setup.lock()
    (directory / "meta.properties").touch()
    file = RealDisk().open(str(directory / "meta.properties"))
    try:
        assert (setup.holds_first, file.is_at_path()) == (True, True)
        original = directory.rename(tmp_path / "original")
        if is_replaced:
            shutil.copytree(original, directory)
        assert (setup.holds_first, file.is_at_path()) == (False, False)
    finally:
        file.close()
        setup.unlock()
