"""The builds that machines have had, and the build to which a rollback takes them. Pure functions.

A machine's history lists digests of executables, the oldest first. A rollback leaves the build that it abandons at the
end of the history. The history therefore still shows the last upgrade, and a second rollback has the same target as
the first. No clock and no journal is needed, so every operator gets the same answer.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from logctl.common.advice import Command
from logctl.common.errors import Declined


class BuildHistory(NamedTuple):
    """`installed` is the last of `digests`, or precedes the last after a rollback."""

    digests: tuple[str, ...]
    installed: str

    @classmethod
    def of(cls, digests: Sequence[str], installed: str) -> BuildHistory:
        """Return the history of these executables. An executable that is not in the history counts as the newest."""
        return cls(tuple(dict.fromkeys((*digests, installed))), installed)

    @property
    def until_installed(self) -> tuple[str, ...]:
        return self.digests[: self.digests.index(self.installed) + 1]

    def after(self, digest: str) -> tuple[str, ...]:
        return self.digests[self.digests.index(digest) + 1 :] if digest in self.digests else ()

    def changed_to(self, digest: str, *, is_rollback: bool = False) -> BuildHistory:
        """Return the history after the installation of this executable. `is_rollback`: the build is older than the
        installed build, even if this machine has never had it."""
        if digest == self.installed:
            return self
        earlier = self.until_installed[:-1]
        if digest in earlier:
            return BuildHistory((*earlier[: earlier.index(digest) + 1], self.installed), digest)
        if is_rollback:
            return BuildHistory((digest, self.installed), digest)
        return BuildHistory((*earlier, self.installed, digest), digest)


def previous_build(histories: Mapping[str, BuildHistory]) -> str:
    """Returns the newest build that all machines had before the last upgrade, leaving out machines that were installed
    with a later build. Raises Declined if the histories name no such build."""
    replaced = {digest for history in histories.values() for digest in history.digests[:-1]}
    upgraded_to = {history.digests[-1] for history in histories.values() if len(history.digests) > 1}
    hint = f"name the build with --executable FILE; {Command('node diff')} shows the build of each machine"
    if not replaced:
        raise Declined(f"no previous build is known: logctl has not upgraded {', '.join(histories)}", hint)
    if unrelated := [name for name, history in histories.items() if history.installed not in replaced | upgraded_to]:
        raise Declined(f"the previous build is unknown: no upgrade involved the build of {', '.join(unrelated)}", hint)
    for digest in reversed(max((history.until_installed for history in histories.values()), key=len)):
        successors = {later for history in histories.values() for later in history.after(digest)}
        if successors and all(
            digest in history.until_installed or history.digests[0] in successors for history in histories.values()
        ):
            return digest
    raise Declined(f"the machines {', '.join(histories)} have no previous build in common", hint)
