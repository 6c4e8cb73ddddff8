"""What reads, changes and playbook runs return."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from logctl.admin.playbooks.listings import PlaybookRunItem
from logctl.common.errors import LogctlError, PartialFailure


class Rows[Row](list[Row]):
    """The result of a read: a list of the items that `-o json` prints.

    `ok` is False if the command's verdict is negative, as for an unhealthy cluster or a group that meets `fail_on`.
    `document` is the whole JSON document. `warnings` and `notes` are the messages that the shell prints beside it.
    """

    ok: bool
    document: dict[str, Any]
    warnings: tuple[str, ...]
    notes: tuple[str, ...]

    def __init__(
        self,
        rows: Iterable[Row] = (),
        *,
        ok: bool = True,
        document: Mapping[str, Any] | None = None,
        warnings: Iterable[str] = (),
        notes: Iterable[str] = (),
    ) -> None:
        super().__init__(rows)
        self.ok = ok
        self.document = dict(document or {})
        self.warnings = tuple(warnings)
        self.notes = tuple(notes)


class IncompleteRead(PartialFailure):
    """Parts of a read failed. `rows` has what was read, and `errors` the failure of each missing part by its name. The
    partial result of an export is `rows.document`."""

    rows: Rows[Any]
    errors: dict[str, LogctlError]

    def __init__(self, rows: Rows[Any], errors: Mapping[str, LogctlError]) -> None:
        messages = [error.message for error in errors.values()]
        more = f" (and {len(messages) - 1} more)" if len(messages) > 1 else ""
        super().__init__(f"the result is incomplete: {messages[0]}{more}", messages, next(iter(errors.values())).hint)
        self.rows = rows
        self.errors = dict(errors)


@dataclass(frozen=True)
class Result:
    """A change that was applied and verified.

    `id` names the change in the journal; it is empty if there was nothing to do, or if the journal is off. `changed` is
    False if the cluster was in the wanted state already. `warnings` names harm and what the change left undone.
    `document` is what `-o json` prints. `notes` says what needed no change, such as a filter that matches no ACL.
    """

    id: str
    changed: bool
    warnings: tuple[str, ...]
    document: dict[str, Any] = field(repr=False)
    notes: tuple[str, ...] = ()


@dataclass(frozen=True)
class PlaybookResult:
    """A playbook run or rollback that has ended. `reports` has the texts that the playbook printed, and `document` the
    run's row in `playbook.history()`."""

    id: str
    reports: tuple[str, ...]
    warnings: tuple[str, ...]
    document: PlaybookRunItem = field(repr=False)
