"""Describes drift, and the lines with which a state file adopts it."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any, Final

from logctl.admin.changes.consequence import Consequence, Urgency, note, warning
from logctl.admin.changes.drift import EXISTENCE, Difference
from logctl.admin.journal.listing import author_text
from logctl.admin.listings.setting_values import with_units
from logctl.admin.listings.wording import join_names
from logctl.admin.state.foreign_topics import STRIMZI, TOPICCTL
from logctl.admin.team.field_values import OPTIONAL, PRIVATE
from logctl.common.errors import Declined

_SHOWN: Final = 20
_FOREIGN_SETTINGS: Final = {STRIMZI: "`spec.config`", TOPICCTL: "`spec.settings`"}
_SECTIONS: Final = {"topic": "`configs`", "quota": "`limits`", "user": "`mechanisms`"}


def drift_sentence(drift: Difference) -> str:
    """Return what has changed outside the files, and who made the change."""
    resource, field, present, declared, _, _, author = drift[:7]
    if field == EXISTENCE or resource.kind == "user":
        subject = resource if field == EXISTENCE else f"the {field} password of {resource}"
        text = f"{subject} was {'created' if present else 'deleted'}"
    else:
        text = f"{resource} got {field}={present}" if present is not None else f"{resource} lost {field}"
    who = f"by {author_text(author._asdict())} at {author.at}, in change {author.id}" if author else "outside the files"
    wanted = f"; the file has {field}={declared}" if declared and field != EXISTENCE and resource.kind != "user" else ""
    return with_units(f"{text} {who}{wanted}")


def reverted_warning(drift: Difference, harm: str, *, is_refused: bool) -> Consequence:
    message = f"this plan reverts drift{harm and f', which {harm}'}: {drift_sentence(drift)}"
    advice = "`state apply -y` refuses this revert without --on-drift" if is_refused else "--on-drift keep leaves drift"
    return warning("changes-reverted", message, advice, **_fields(drift), refused=is_refused)._replace(
        urgency=Urgency.FIRST if harm else Urgency.USUAL
    )


def kept_warning(drift: Difference) -> Consequence:
    message, advice = f"drift is kept: {drift_sentence(drift)}", f"to adopt it, {_adoption(drift)}"
    if drift.is_edited:
        message, advice = (
            f"{message}, and the file's edit is not applied",
            f"{advice}; or set the file's value directly",
        )
    return warning("drift-kept", message, advice, **_fields(drift))._replace(urgency=Urgency.LAST)


def edit_row(edit: Difference) -> Consequence:
    """Return the row that sets an edit apart from the reverts of the same plan."""
    resource, field, present, declared = edit[:4]
    if field == EXISTENCE:
        text = f"{'delete' if present else 'add'} {resource}"
    else:
        text = f"remove {field} of {resource}" if declared is None else f"set {field}={declared} of {resource}"
    return note("file-edited", with_units(text), **_fields(edit))._replace(label="Edits of the files")


def refusal(reason: str, drift: Sequence[Difference]) -> Declined:
    """Return the error of an apply that needs a decision about this drift."""
    summary, sentences = f"nothing was changed, because {reason}", [*map(drift_sentence, drift)]
    error = Declined(
        f"{summary}: {join_names(sentences, _SHOWN)}",
        "a new plan with --on-drift keep applies only the files' edits, and prints the lines that adopt the drift; "
        "--on-drift revert applies the files as they are",
    )
    error.lines = (summary, *sentences)
    return error


def _fields(drift: Difference) -> dict[str, Any]:
    return {
        "resource": drift.resource._asdict(),
        "field": drift.field,
        "present": drift.present,
        "declared": drift.declared,
        "owner": drift.owner,
        "changes": [{"id": drift.author.id, "by": drift.author.by, "at": drift.author.at}] if drift.author else [],
    }


def _adoption(drift: Difference) -> str:
    """Return the edit after which the files declare the present value."""
    kind, field, where = drift.resource.kind, drift.field, drift.where
    if not where:
        return (
            f"add `- {drift.declaration}` to `{kind}s` of owner {drift.owner}"
            if drift.declaration
            else f"copy its entry from `logctl state export` to a file of owner {drift.owner}"
        )
    if field == EXISTENCE:
        return f"remove the entry at {where}" + (", or replace it with the ACLs that stay" if kind == "acl" else "")
    section = "the entry" if field in OPTIONAL else _SECTIONS.get(kind, "`config`")
    if drift.owner in _FOREIGN_SETTINGS:
        section = _FOREIGN_SETTINGS[drift.owner] if section == "`configs`" else "the matching field of `spec`"
    field = field.removeprefix(PRIVATE)
    if drift.present is None:
        return f"remove `{field}` from {section} at {where}"
    value = drift.present if drift.present.lstrip("-").isdecimal() else json.dumps(drift.present)
    return f"write `{field if kind == 'user' else f'{field}: {value}'}` in {section} at {where}"
