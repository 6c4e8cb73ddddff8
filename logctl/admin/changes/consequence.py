"""Everything that a plan says besides its steps, as data: a kind, fields and a sentence.

Planners, the assessment and the estimates all yield consequences. `consequence_classes.txt` says which kinds refuse.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from enum import IntEnum, StrEnum
from types import MappingProxyType
from typing import Annotated, Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.consequence_classes import ConsequenceClass, class_of

NOTES_ONLY: Final[set[object]] = set()
GUARDING_RECORDS: Final[set[object]] = set()
NOT_VALIDATED: Final = "not-validated"
NOT_UNDONE: Final = "not-undone"
"""Names what an undo leaves as it is."""
BROKER_LOAD: Final = "broker-load"
BROKER_CHART: Final = "broker-chart"
"""A terminal draws the field `brokers` of this kind as bars, in place of the rows of BROKER_LOAD."""

_LOSSES: Final = ("topic-deleted", "records-deleted", "records-compacted")


class Severity(IntEnum):
    NOTE = 0
    WARNING = 1
    """Is shown also without a preview. The class of its kind says whether the plan is refused."""


class Source(StrEnum):
    """What has found a consequence. A stored plan keeps those of its planner, and finds the others anew."""

    PLANNER = "planner"
    ASSESSMENT = "assessment"
    ESTIMATE = "estimate"


class Urgency(IntEnum):
    """The order of warnings."""

    FIRST = 0
    USUAL = 1
    LAST = 2
    """The warning needs a decision, but the plan does no harm."""


class _Classed(TypedDict, total=False):
    category: Annotated[str, "harm or unmet, which need --allow; asked, or advice"]
    source: Annotated[str, "planner, assessment or estimate: what has found the consequence"]


class ListedConsequence(_Classed):
    kind: Annotated[str, "stable name of the consequence, such as records-deleted"]
    severity: Annotated[str, "note, or warning for what is shown also without a preview"]
    message: str
    fields: Annotated[dict[str, Any], "the message's names and figures, for programs"]
    advice: Annotated[str, "how to avoid the consequence; may be empty"]
    label: Annotated[str, "heading of the message, such as 'Loses access'; may be empty"]


class Consequence(NamedTuple):
    """One effect of a plan. `kind` and `fields` are stable and meant for programs: 'records-deleted', {'topic':
    'orders', 'records': 40}.

    `message` says the same in one sentence, `advice` how to avoid the consequence. Consequences with a `label`, such as
    'Loses access', are shown as aligned rows.
    """

    kind: str
    severity: Severity
    message: str
    fields: Mapping[str, Any] = MappingProxyType({})
    advice: str = ""
    label: str = ""
    urgency: Urgency = Urgency.USUAL
    source: Source = Source.PLANNER

    @property
    def category(self) -> ConsequenceClass:
        """The class of the kind. A note of a refusing kind says that the harm does not occur, and so is advice."""
        category = class_of(self.kind)
        return ConsequenceClass.ADVICE if category.refuses and self.severity is Severity.NOTE else category

    @property
    def refuses(self) -> bool:
        return self.severity is Severity.WARNING and self.category.refuses

    def supersedes(self, earlier: Consequence) -> bool:
        """Return whether this says the same with more figures: it has the kind and all fields of the earlier one."""
        has_fields = all(self.fields.get(name) == value for name, value in earlier.fields.items())
        return self.kind == earlier.kind and bool(earlier.fields) and has_fields

    @property
    def sentence(self) -> str:
        """Return the label, message and advice on one line."""
        label = f"{self.label[0].lower()}{self.label[1:]}: " if self.label else ""
        return label + "; ".join(filter(None, (self.message, self.advice)))

    def document(self) -> ListedConsequence:
        return {
            "kind": self.kind,
            "severity": self.severity.name.lower(),
            "category": self.category.value,
            "source": self.source.value,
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


def guards_records[Estimator](assess: Estimator) -> Estimator:
    """Mark an estimator that finds a lasting loss of records which was not asked for. If it fails, the plan is refused
    as `unchecked`; the failure of any other estimator is only a note."""
    GUARDING_RECORDS.add(assess)
    return assess


def distinct(consequences: Iterable[Consequence]) -> tuple[Consequence, ...]:
    """Return the consequences in their order, each once."""
    first: dict[tuple[object, ...], Consequence] = {}
    for entry in consequences:
        first.setdefault((entry.kind, entry.label, entry.message, entry.kind == BROKER_CHART and id(entry)), entry)
    return tuple(first.values())


def worst_first(consequences: Iterable[Consequence]) -> tuple[Consequence, ...]:
    """Return the warnings by their urgency, each loss of records before its equals, and then the notes."""
    return tuple(
        sorted(consequences, key=lambda one: (-one.severity, one.urgency, not one.severity or one.kind not in _LOSSES))
    )


def warning(kind: str, message: str, advice: str = "", **fields: Any) -> Consequence:
    return Consequence(kind, Severity.WARNING, message, fields, advice)


def note(kind: str, message: str, advice: str = "", **fields: Any) -> Consequence:
    return Consequence(kind, Severity.NOTE, message, fields, advice)


def not_undone(sentences: Iterable[str]) -> tuple[Consequence, ...]:
    return tuple(warning(NOT_UNDONE, sentence) for sentence in dict.fromkeys(sentences))


def unknown(message: str, **fields: Any) -> Consequence:
    """Return the statement that a consequence could not be computed, and why."""
    return Consequence("unknown", Severity.NOTE, message, fields)
