"""The duties of PID 1, for a command that is the first process of a container.

The kernel gives PID 1 only the signals for which it has a handler, and makes it the parent of every orphan, such as the
children of a health check that timed out. So PID 1 forks: the child runs the command as an ordinary process, and the
parent forwards signals and reaps.
"""

from __future__ import annotations

import os
import signal
import sys

assert sys.platform != "win32"

_FROM_TERMINAL = {signal.SIGINT, signal.SIGQUIT}
_FORWARDED = _FROM_TERMINAL | {signal.SIGTERM, signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2}
_SI_KERNEL = 0x80


def fork_under_init() -> None:
    """Return in a child process. The calling process exits when that child does, with the code that a shell reports."""
    awaited = _FORWARDED | {signal.SIGCHLD}
    signal.pthread_sigmask(signal.SIG_BLOCK, awaited)
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)  # if it is ignored, the kernel discards the child's exit code
    child = os.fork()
    if child == 0:
        signal.pthread_sigmask(signal.SIG_UNBLOCK, awaited)
        return
    while True:
        received = signal.sigwaitinfo(awaited)
        if received.si_signo == signal.SIGCHLD:
            _reap(child)
        elif received.si_signo not in _FROM_TERMINAL or received.si_code != _SI_KERNEL:  # a key signals both processes
            os.kill(child, received.si_signo)


def _reap(child: int) -> None:
    """Collect the processes that have ended, and exit if `child` is among them."""
    while True:
        pid, status = os.waitpid(-1, os.WNOHANG)
        if pid == 0:
            return
        if pid == child:
            code = os.waitstatus_to_exitcode(status)
            os._exit(code if code >= 0 else 128 - code)
