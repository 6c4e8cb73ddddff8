"""Describes drift, and the lines with which a state file adopts it."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any, Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.drift import EXISTENCE, Difference
from logctl.admin.journal.listing import author_text
from logctl.admin.listings.setting_values import with_units
from logctl.admin.listings.wording import join_names
from logctl.admin.team.field_values import COUNTS
from logctl.common.errors import Declined

_SHOWN: Final = 20


def drift_sentence(drift: Difference) -> str:
    """Return what has changed outside the files, and who made the change."""
    resource, field, present, declared, _, _, author = drift[:7]
    if field == EXISTENCE or resource.kind == "user":
        subject = resource if field == EXISTENCE else f"the {field} password of {resource}"
        text = f"{subject} was {'created' if present else 'deleted'}"
    else:
        text = f"{resource} got {field}={present}" if present is not None else f"{resource} lost {field}"
    who = (
        f"by {author_text(author._asdict())} at {author.at}, in change {author.id}" if author else "outside the journal"
    )
    wanted = f"; the file has {field}={declared}" if declared and field != EXISTENCE and resource.kind != "user" else ""
    return with_units(f"{text} {who}{wanted}")


def reverted_warning(drift: Difference, harm: str, *, is_refused: bool) -> Consequence:
    message = f"this plan reverts drift{harm and f', which {harm}'}: {drift_sentence(drift)}"
    advice = "`state apply -y` refuses this revert without --on-drift" if is_refused else "--on-drift keep leaves drift"
    return warning("changes-reverted", message, advice, **_fields(drift), refused=is_refused)


def kept_warning(drift: Difference) -> Consequence:
    return warning(
        "drift-kept", f"drift is kept: {drift_sentence(drift)}", f"to adopt it, {_adoption(drift)}", **_fields(drift)
    )


def refusal(reason: str, drift: Sequence[Difference]) -> Declined:
    """Return the error of an apply that needs a decision about this drift."""
    summary, sentences = f"nothing was changed, because {reason}", [*map(drift_sentence, drift)]
    error = Declined(
        f"{summary}: {join_names(sentences, _SHOWN)}",
        "--on-drift keep applies only the files' edits, and prints the lines that adopt the drift; --on-drift revert "
        "applies the files as they are",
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
        return f"add `- {drift.declaration}` to `{kind}s` of owner {drift.owner}"
    if field == EXISTENCE:
        return f"remove the {'ACL' if kind == 'acl' else kind} from the entry at {where}"
    section = "the entry" if field in COUNTS else {"quota": "`limits`", "user": "`mechanisms`"}.get(kind, "`configs`")
    if drift.present is None:
        return f"remove `{field}` from {section} at {where}"
    value = drift.present if drift.present.lstrip("-").isdecimal() else json.dumps(drift.present)
    return f"write `{field if kind == 'user' else f'{field}: {value}'}` in {section} at {where}"
