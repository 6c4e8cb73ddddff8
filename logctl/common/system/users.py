"""The user who runs this process, and the name of the machine."""

from __future__ import annotations

import os
import sys


def user_name() -> str:
    """Return the name of the user's account, or its number if the account has no name."""
    if sys.platform == "win32":
        return os.getlogin()
    import pwd

    try:
        return pwd.getpwuid(os.getuid()).pw_name
    except KeyError:
        return str(os.getuid())


def machine_name() -> str:
    if sys.platform == "win32":
        import socket

        return socket.gethostname()
    return os.uname().nodename


def is_own(status: os.stat_result) -> bool:
    """Return whether a file is known to belong to this user. Python reports no owner on Windows."""
    return sys.platform != "win32" and status.st_uid == os.getuid()
