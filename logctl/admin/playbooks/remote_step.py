"""The results of a remote step on its hosts, over all attempts, and its output without secrets."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from logctl.admin.changes.plan_files import secrets_missing
from logctl.admin.expressions.secret_values import mask, mask_lines, secrets_in
from logctl.admin.listings.wording import last_lines
from logctl.admin.playbooks.model import RemoteStep
from logctl.admin.playbooks.remote_nodes import HostAnswer, NodeAccess, RemoteWork
from logctl.admin.remote.events import RemoteOutput
from logctl.common.errors import OperationFailed
from logctl.security.secrets import Secret

_LONG_LINE: Final = 1 << 15


class HostsFailed(OperationFailed):
    """A remote step failed on some hosts. `is_final`: another attempt would be unsafe or fail alike."""

    is_final = False


class RemoteStepRun:
    """`values`: the variables, whose secrets are masked. `succeeded`: the results of hosts that an earlier attempt has
    finished. `started`: whether a host was reached."""

    def __init__(self, kind: RemoteStep, values: Mapping[str, Any], succeeded: Mapping[str, Any]) -> None:
        self._act = kind
        self._values = values
        self._held: dict[tuple[str, str], RemoteOutput] = {}
        self._failed: list[HostAnswer] = []
        self.succeeded = {host: result for host, result in succeeded.items() if not secrets_missing(result)}
        self.started = bool(succeeded)

    def attempt(self, nodes: NodeAccess, work: RemoteWork) -> Iterator[RemoteOutput | HostAnswer]:
        """Do the work on the hosts that have not succeeded, and yield their output and the end on each host. Raises
        HostsFailed."""
        self._failed = []
        left = tuple(host for host in nodes.names(work.hosts) if host not in self.succeeded)
        for event in nodes.answers(work._replace(hosts=left)) if left else ():
            if isinstance(event, HostAnswer):
                yield from self._rest_of(event)
                self._add(event)
                yield event
            elif not self._act.hide_output:
                yield self._masked(event)
        if self._failed:
            error = HostsFailed(f"the playbook step failed on {'; '.join(map(self._cause, self._failed))}")
            error.hint = mask_lines(next((answer.hint for answer in self._failed if answer.hint), ""), self._values)
            error.is_final = any(answer.is_final for answer in self._failed)
            raise error

    def _masked(self, output: RemoteOutput) -> RemoteOutput:
        """The end of a very long line waits for the next piece, since the cut may lie within a secret."""
        held = self._held.pop(output[:2], None)
        text = mask_lines(("" if held is None else held.text) + output.text, self._values)
        longest = max(map(len, secrets_in(self._values)), default=0)
        if longest and len(output.text) > _LONG_LINE and not text.endswith("\n"):
            self._held[output[:2]] = output._replace(text=text[-longest:])
            text = text[:-longest]
        return output._replace(text=text)

    def _rest_of(self, answer: HostAnswer) -> Iterator[RemoteOutput]:
        yield from (self._held.pop(key) for key in list(self._held) if key[0] == answer.host)
        if self._act.verb == "read" and answer.output.strip() and not self._act.hide_output:
            yield RemoteOutput(answer.host, "stdout", mask_lines(answer.output, self._values))

    def _add(self, answer: HostAnswer) -> None:
        self.started |= answer.started
        if answer.exit_code or answer.error:
            self._failed.append(answer)
            return
        is_secret = self._act.hide_output or mask(answer.output, self._values) != answer.output
        self.succeeded[answer.host] = {"exit_code": 0, "output": Secret(answer.output) if is_secret else answer.output}

    def _cause(self, answer: HostAnswer) -> str:
        if answer.error:
            return f"{answer.host}: {mask_lines(answer.error, self._values)}"
        cause = "" if self._act.hide_output else last_lines(mask_lines(answer.stderr, self._values))
        return f"{answer.host}: exit code {answer.exit_code}{f': {cause}' if cause else ''}"
