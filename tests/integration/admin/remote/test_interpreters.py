"""A unit's interpreter follows the executable, also where `python3` stays the system's older Python."""

import sys
import sysconfig

import pytest
from support.clusters.ssh_site import executable
from support.command_runner import run_command

from logctl.admin.remote.file_edits import unit_entries

OWN = sysconfig.get_config_var("EXT_SUFFIX")
NEWER = ".cpython-399-x86_64-linux-gnu.so"


@pytest.fixture
def site(site):
    site.add(1)
    return site


def test_an_upgrade_takes_a_newer_python_and_a_rollback_the_former(site, server, tmp_path):
    def python():
        return unit_entries(site.file("k1", "service").read_text())["ExecStart"].split()[0]

    def upgrade(*words):
        return run_command("node", "upgrade", "k1", "--blocking", "-y", *words)

    old = "--executable", str(executable(tmp_path / "old" / "logctl", f"crc{OWN}"))
    new = "--executable", str(executable(tmp_path / "new" / "logctl", f"crc{NEWER}"))
    assert site.install("k1", *old).code == 0
    processes, refused = site.pids(), upgrade(*new)
    assert (refused.code, "install python3.99 on k1" in refused.err, site.pids()) == (1, True, processes)

    newer = str(server.folder / "bin" / "python3.99")
    server.program("python3.99", f'[ "$1" = -c ] && echo {NEWER} "$0" || exec {sys.executable} "$@"')
    assert "needs another Python" in site.install("k1", *new, "-y").err
    assert (upgrade(*new).code, python()) == (0, newer)
    assert (site.install("k1", *new, "-y").code, python()) == (0, newer)

    server.program("python3.99", "exit 1")
    processes, repeated = site.pids(), site.install("k1", "-y")
    assert (repeated.code, python(), site.pids()) == (0, newer, processes)
    assert "install python3.99 on k1" in repeated.out + repeated.err
    assert (upgrade("--previous").code, python()) == (0, sys.executable)
