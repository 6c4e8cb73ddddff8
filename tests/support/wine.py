"""A real Windows Python under Wine, in which a new user has installed logctl's wheel.

    with windows_user(folder) as windows:
        windows.logctl("topic", "list")

The interpreter comes from conda-forge, and the dependencies are their wheels for Windows. Wine is not Windows: it does
not enforce access lists or byte-range locks on reads.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.manual import ROOT

USER = "Zoë Müller"
"""Wine names the home folder after the user, so that every path has a blank and letters outside ASCII."""
_LINKER, _ASSEMBLER = "x86_64-w64-mingw32-ld", "x86_64-w64-mingw32-as"
_UV = sys.executable, "-m", "uv", "--quiet", "--system-certs"


def windows_path(path: Path) -> str:
    return "Z:" + str(path).replace("/", "\\")


class WindowsUser:
    """Runs Windows programs in the user's home folder, with pipes in the code page 1252."""

    def __init__(self, folder: Path) -> None:
        self.python_folder = folder / "python"
        self.home = folder / "wine" / "drive_c" / "users" / USER
        self.environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(folder),
            "USER": USER,
            "LC_ALL": "C.UTF-8",
            "WINEPREFIX": str(folder / "wine"),
            "WINEPATH": windows_path(self.python_folder / "Library" / "bin"),
            "WINEDEBUG": "-all",
            "WINEDLLOVERRIDES": "ucrtbase=n,b;mscoree,mshtml,winemenubuilder.exe=",  # numpy needs Microsoft's runtime
        }

    def logctl(self, *words: str, stdin: bytes = b"", code: int = 0) -> subprocess.CompletedProcess[bytes]:
        return self._run("Scripts/logctl.exe", words, stdin, code)

    def python(self, *words: str) -> subprocess.CompletedProcess[bytes]:
        return self._run("python.exe", words, b"", 0)

    def _run(self, program: str, words: tuple[str, ...], stdin: bytes, code: int) -> subprocess.CompletedProcess[bytes]:
        command = ["wine", str(self.python_folder / program), *words]
        done = subprocess.run(command, cwd=self.home, env=self.environment, input=stdin, capture_output=True)
        print(program, *words, "\n", (done.stdout + done.stderr).decode(errors="replace"))
        assert done.returncode == code
        return done


@contextmanager
def windows_user(folder: Path) -> Iterator[WindowsUser]:
    """Yield a new user, and end the user's processes afterwards."""
    if missing := [name for name in ("wine", "micromamba", _LINKER) if not shutil.which(name)]:
        pytest.skip(f"not installed: {', '.join(missing)}")
    user = WindowsUser(folder)
    _install_python(user.python_folder)
    subprocess.run([*_UV, "build", "--wheel", "--out-dir", folder, ROOT], check=True)
    (folder / "wine").mkdir()
    # Wine's own processes start now, so that they do not keep the pipes of the first command open.
    subprocess.run(["wineserver", "--persistent"], env=user.environment, check=True)
    try:
        subprocess.run(["wine", "winecfg", "-v", "win10"], env=user.environment, check=True)
        wheel = windows_path(next(folder.glob("*.whl")))
        user.python("-m", "pip", "install", "--no-index", f"{wheel}[all]")
        yield user
    finally:
        subprocess.run(["wineserver", "--kill"], env=user.environment, check=False)


def _install_python(folder: Path) -> None:
    """Install the interpreter, pip and logctl's dependencies."""
    conda = ["--quiet", "--yes", "--platform", "win-64", "--override-channels", "--channel", "conda-forge"]
    subprocess.run(["micromamba", "create", *conda, "--prefix", folder, "python=3.14"], check=True)
    shutil.rmtree(folder / "lib", ignore_errors=True)  # pip in the layout of Linux, which Wine would take for "Lib"
    (folder / "DLLs" / "_wmi.pyd").unlink()  # calls a function that Wine 8 lacks; `platform` works without the module
    wheels = ["--python-platform", "windows", "--python-version", "3.14", "--only-binary", ":all:"]
    wanted = ["pip", "-r", "pyproject.toml", "--extra", "all", "-c", ".ci/constraints.txt"]
    target = folder / "Lib" / "site-packages"
    subprocess.run([*_UV, "pip", "install", "--target", target, *wheels, *wanted], cwd=ROOT, check=True)
    _add_random_library(folder)


def _add_random_library(folder: Path) -> None:
    """Make the library from which wheels in Rust get random numbers. Wine 8 has the function under its older name."""
    (folder / "random.def").write_text("EXPORTS\nProcessPrng = advapi32.SystemFunction036\n")
    subprocess.run([_ASSEMBLER, "-o", "empty.o", os.devnull], cwd=folder, check=True)
    link = [_LINKER, "--shared", "--entry=0", "-o", "bcryptprimitives.dll", "empty.o", "random.def"]
    subprocess.run(link, cwd=folder, check=True)
