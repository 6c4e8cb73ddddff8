"""The paths of this machine as text: drives, backslashes, file: URLs, and the names that Windows reserves."""

from __future__ import annotations

import os
import re
import sys
from pathlib import Path
from typing import Final

_RESERVED_NAME: Final = (
    r'(?is)(CON|CON(IN|OUT)\$|PRN|AUX|NUL|(COM|LPT)[\d¹²³]) *(\..*)?|.*[<>:"\\|?*\x00-\x1f].*|.*[. ]'
)
_UNESCAPED_PATH: Final = r"(file:|\$\{(file|directory):)?[A-Za-z]:\\(?!\\)"
_VERBATIM: Final = "\\\\?\\"


def is_anchored(path: str) -> bool:
    """Return whether a path is absolute, or begins at the home folder."""
    return path.startswith(("/", "~")) or os.path.isabs(path)


def is_file_name(name: str) -> bool:
    """Return whether a file or folder can have this name."""
    if sys.platform == "win32" and re.fullmatch(_RESERVED_NAME, name):
        return False
    return "/" not in name and name not in ("", ".", "..")


def is_unescaped_path(text: str) -> bool:
    r"""Return whether a value in Java's syntax is a path such as C:\tls\ca.pem, whose backslashes are not meant as
    escapes. Always False on POSIX."""
    return sys.platform == "win32" and re.match(_UNESCAPED_PATH, text) is not None


def split_after_path(text: str) -> tuple[str, str]:
    """Split PATH:REST at the first colon that is not a drive's."""
    drive, behind = os.path.splitdrive(text)
    path, _, rest = behind.partition(":")
    return drive + path, rest


def to_url_path(path: str) -> str:
    """Return an absolute path as the unquoted path of a file: URL, such as /C:/backups or //server/share."""
    slashed = path.replace(os.sep, "/")
    return slashed if slashed.startswith("/") else f"/{slashed}"


def from_url_path(path: str) -> str:
    """Reverse `to_url_path`."""
    if sys.platform == "win32":
        return os.path.normpath(re.sub(r"^/([A-Za-z]:)", r"\1/", path))
    return path


def verbatim_folder(folder: Path) -> Path:
    """Return an absolute folder in the form below which Windows accepts reserved names, and paths of over 260
    characters."""
    if sys.platform == "win32" and not folder.drive.startswith(_VERBATIM):
        text = os.path.abspath(folder)
        return Path(_VERBATIM + (f"UNC{text[1:]}" if text.startswith("\\\\") else text))
    return folder
