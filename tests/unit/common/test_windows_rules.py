"""The rules for Windows that need none of its calls: paths, folders, programs and waits."""

import ntpath
from pathlib import Path, PureWindowsPath
from types import SimpleNamespace

import pytest

from logctl.common.files.properties import parse
from logctl.common.system import files, folders, paths, processes, waits
from logctl.security.sasl import jaas
from logctl.tier import location
from logctl.tier.store_url import parse_url


@pytest.fixture(autouse=True)
def windows(monkeypatch):
    for module in (files, folders, paths, processes, waits):
        monkeypatch.setattr(module, "sys", SimpleNamespace(platform="win32"))
    for module in (paths, location):
        monkeypatch.setattr(module, "os", SimpleNamespace(path=ntpath, sep="\\", fsencode=str.encode))


@pytest.mark.parametrize("written", [r"C:\users\tls\new.pem", r"C:\\users\\tls\\new.pem", r"C\:\\users\\tls\\new.pem"])
def test_a_path_is_read_with_and_without_javas_escapes(written):
    assert parse(f"location={written}", "file")[0].value == r"C:\users\tls\new.pem"
    assert jaas.parse(f'M required password="file:{written}";').options == {"password": r"file:C:\users\tls\new.pem"}


def test_the_colon_of_a_drive_separates_nothing():
    assert paths.split_after_path(r"C:\shop.proto:Order") == (r"C:\shop.proto", "Order")


@pytest.mark.parametrize(
    ("folder", "url", "verbatim"),
    [
        (r"C:\my backups", "file:///C:/my%20backups", r"\\?\C:\my backups"),
        ("E:\\", "file:///E:", "\\\\?\\E:\\"),
        (r"\\nas\share\kafka", "file:////nas/share/kafka", r"\\?\UNC\nas\share\kafka"),
    ],
)
def test_a_folder_is_found_again_by_its_url(folder, url, verbatim):
    assert location.url_of(folder) == location.url_of(url) == url
    assert paths.from_url_path(parse_url(url).path) == folder
    assert str(paths.verbatim_folder(PureWindowsPath(folder))) == verbatim


def test_devices_and_reserved_signs_are_no_file_names():
    names = ["aux", "Con.orders", "com1", "a:b", "a\\b", "*.example", "end.", "console", "orders.aux"]
    assert list(filter(paths.is_file_name, names)) == ["console", "orders.aux"]


def test_xdg_variables_override_the_application_data_folders(monkeypatch):
    variables = {"APPDATA": "/roaming", "LOCALAPPDATA": "/local", "XDG_CACHE_HOME": "/xdg"}
    monkeypatch.setattr(folders, "os", SimpleNamespace(environ=variables))
    assert folders.config_home() == Path("/roaming/logctl")
    assert folders.state_home() == Path("/local/logctl/state")
    assert folders.cache_home() == Path("/xdg/logctl")


def test_a_batch_file_is_found_and_gets_no_argument_that_cmd_would_interpret(tmp_path):
    (tmp_path / "az.cmd").touch()
    assert processes.located_command(["az", "a b"], str(tmp_path)) == [str(tmp_path / "az.cmd"), "a b"]
    with pytest.raises(OSError, match="cannot contain '&'"):
        processes.located_command(["az", "a&b"], str(tmp_path))


def test_replacing_waits_until_a_reader_has_closed_the_file():
    readers = ["virus scanner", "another command"]

    def replace(target):
        if readers:
            raise PermissionError(readers.pop())

    files.replace_file(SimpleNamespace(replace=replace), Path("target"))
    assert readers == []


def test_a_long_wait_is_made_of_short_waits():
    timeouts = []
    assert waits.wait_interruptibly(lambda timeout_s: timeouts.append(timeout_s) or len(timeouts) == 3, 3600)
    assert timeouts == [0.1] * 3
