"""One consequence of a plan, as data. The `consequences` of each `ResourceKind` compute them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from enum import IntEnum
from types import MappingProxyType
from typing import Annotated, Any, Final, NamedTuple, TypedDict

NOTES_ONLY: Final[set[object]] = set()
NOT_VALIDATED: Final = "not-validated"
BROKER_LOAD: Final = "broker-load"
BROKER_CHART: Final = "broker-chart"
"""A terminal draws the field `brokers` of this kind as bars, in place of the rows of BROKER_LOAD."""


class Severity(IntEnum):
    NOTE = 0
    WARNING = 1
    """The change does harm that its command does not state: data, access or availability is lost."""


class Urgency(IntEnum):
    """The order of warnings."""

    FIRST = 0
    USUAL = 1
    LAST = 2
    """The warning needs a decision, but the plan does no harm."""


class ListedConsequence(TypedDict):
    kind: Annotated[str, "stable name of the consequence, such as records-deleted"]
    severity: Annotated[str, "note, or warning for harm that the command does not state"]
    message: str
    fields: Annotated[dict[str, Any], "the message's names and figures, for programs"]
    advice: Annotated[str, "how to avoid the consequence; may be empty"]
    label: Annotated[str, "heading of the message, such as 'Loses access'; may be empty"]


class Consequence(NamedTuple):
    """One effect of a plan. `kind` and `fields` are stable and meant for programs: 'records-deleted', {'topic':
    'orders', 'records': 40}.

    `message` says the same in one sentence, `advice` how to avoid the consequence. Consequences with a `label`, such as
    'Loses access', are shown as aligned rows. `replaces`: the warnings of the plan that say the same without figures;
    text leaves them out, and JSON keeps them.
    """

    kind: str
    severity: Severity
    message: str
    fields: Mapping[str, Any] = MappingProxyType({})
    advice: str = ""
    label: str = ""
    replaces: tuple[str, ...] = ()
    urgency: Urgency = Urgency.USUAL

    @property
    def sentence(self) -> str:
        """Return the label, message and advice on one line."""
        label = f"{self.label[0].lower()}{self.label[1:]}: " if self.label else ""
        return label + "; ".join(filter(None, (self.message, self.advice)))

    def document(self) -> ListedConsequence:
        return {
            "kind": self.kind,
            "severity": self.severity.name.lower(),
            "message": self.message,
            "fields": dict(self.fields),
            "advice": self.advice,
            "label": self.label,
        }


def consequences_cell(entries: Iterable[ListedConsequence]) -> str | None:
    """Return the consequences as one cell of a listing, or None if there are none."""
    texts = (
        ": ".join(filter(None, (f"{entry['severity']} {entry['kind']}", entry["label"], entry["message"])))
        + (f" ({entry['advice']})" if entry["advice"] else "")
        for entry in entries
    )
    return "; ".join(texts) or None


def notes_only[Estimator](assess: Estimator) -> Estimator:
    """Mark an estimator that never warns. It is not called for a change without a preview."""
    NOTES_ONLY.add(assess)
    return assess


def warning(kind: str, message: str, advice: str = "", **fields: Any) -> Consequence:
    return Consequence(kind, Severity.WARNING, message, fields, advice)


def note(kind: str, message: str, advice: str = "", **fields: Any) -> Consequence:
    return Consequence(kind, Severity.NOTE, message, fields, advice)


def unknown(message: str, **fields: Any) -> Consequence:
    """Return the statement that a consequence could not be computed, and why."""
    return Consequence("unknown", Severity.NOTE, message, fields)
