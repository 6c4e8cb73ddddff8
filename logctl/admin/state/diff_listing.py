"""The differences between two clusters, as front ends list them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import zip_longest
from typing import Annotated, Any, Final, NamedTuple, TypedDict

from logctl.admin.listings.columns import Column, plain
from logctl.admin.listings.listing import Listing, Nested, View
from logctl.admin.listings.text import neutral
from logctl.admin.listings.wording import counted, join_names
from logctl.common.errors import LogctlError

DEFAULT_KIND: Final = "broker default"
EXISTS: Final = "exists"
MISSING: Final = "missing"
_ROWS: Final = 18
"""With the headline and a few notes, the plain table fits a screen of 30 lines."""
_NAMES_CELLS: Final = 28


class StateDifference(TypedDict):
    kind: Annotated[str, "'broker default', 'topic', 'ACL', 'quota', 'user', or a resource of a service"]
    name: Annotated[str, "the resource; for a broker default, the broker's setting"]
    field: Annotated[str, "the setting or other property that differs; empty if only one cluster has the resource"]
    left: Annotated[str | None, "the value in the first cluster, or 'exists' or 'missing'; null: not set"]
    right: Annotated[str | None, "the value in the second cluster, or 'exists' or 'missing'; null: not set"]
    topics: Annotated[int | None, "for a broker default, the number of topics that inherit it in both clusters"]


class ClusterComparison(TypedDict):
    name: Annotated[str, "the context of the first cluster, or 'this cluster'"]
    to_context: Annotated[str, "the context of the second cluster"]
    summary: Annotated[str, "the number of differences by kind, as one sentence"]
    not_compared: Annotated[list[str], "what a cluster hides or does not offer"]
    differences: list[StateDifference]


class ComparedClusters(NamedTuple):
    """`compared`: by kind, the number of resources. `notes` and `errors` say what was not compared."""

    left: str
    right: str
    differences: Sequence[StateDifference]
    compared: Mapping[str, int]
    notes: Sequence[str]
    errors: Mapping[str, LogctlError]


_COLUMNS: Final = (
    plain("KIND", "kind"),
    plain("NAME", "name"),
    plain("FIELD", "field"),
    plain("LEFT", "left"),
    plain("RIGHT", "right"),
    plain("TOPICS", "topics", number=True, wide=True),
)


def _plain_columns(item: Mapping[str, Any]) -> Sequence[Column]:
    kind, name, field, left, right, _ = _COLUMNS
    return (
        kind,
        name,
        field,
        left._replace(title=item["name"].upper()),
        right._replace(title=item["to_context"].upper()),
    )


def _screenful(item: Mapping[str, Any]) -> Sequence[Mapping[str, Any]]:
    """Return the rows of the plain table. Too many differences are joined where they are equal, and then each kind
    keeps its most frequent ones."""
    differences = item["differences"]
    if len(differences) <= _ROWS:
        return [_row([difference]) for difference in differences]
    by_kind: dict[str, dict[object, list[StateDifference]]] = {}
    for one in differences:
        by_kind.setdefault(one["kind"], {}).setdefault((one["field"], one["left"], one["right"]), []).append(one)
    ranked = (sorted(groups.values(), key=len, reverse=True) for groups in by_kind.values())
    shown = [group for groups in zip_longest(*ranked) for group in groups if group][:_ROWS]
    shown.sort(key=lambda group: list(by_kind).index(group[0]["kind"]))
    rest = len(differences) - sum(map(len, shown))
    last = f"and {rest:,} more: see -o wide" if rest else "-o wide lists every name"
    return [*map(_row, shown), {**dict.fromkeys(differences[0], " "), "name": last}]


def _row(equal: Sequence[StateDifference]) -> Mapping[str, Any]:
    first, names = equal[0], [difference["name"] for difference in equal]
    field = f"for {counted(first['topics'], 'topic')}" if first["topics"] else first["field"]
    return {**first, "name": join_names(names, 2 if len("".join(names[:2])) < _NAMES_CELLS / 2 else 1), "field": field}


COMPARISONS: Final = Listing(
    "comparisons",
    ClusterComparison,
    _COLUMNS,
    Nested(
        "differences",
        "CLUSTER",
        lambda item: neutral(item["summary"]) + "\n",
        (plain("TO-CONTEXT", "to_context"), plain("SUMMARY", "summary"), plain("NOT-COMPARED", "not_compared")),
        beside_headline=_screenful,
        plain_columns=_plain_columns,
    ),
)


def comparison_view(found: ComparedClusters) -> View:
    """Return the comparison as a listing of one item."""
    item: ClusterComparison = {
        "name": found.left,
        "to_context": found.right,
        "summary": _summary(found),
        "not_compared": [*(error.message for error in found.errors.values()), *found.notes],
        "differences": list(found.differences),
    }
    return COMPARISONS.view([item], found.errors)._replace(footnotes=found.notes)


def _summary(found: ComparedClusters) -> str:
    clusters = f"{found.left} and {found.right}"
    partly = ", as far as they could be compared" if found.errors else ""
    if differing := Counter(kind for kind, _ in dict.fromkeys((one["kind"], one["name"]) for one in found.differences)):
        return f"{clusters} differ in {', '.join(counted(count, kind) for kind, count in differing.items())}{partly}"
    compared = ", ".join(counted(count, kind) for kind, count in found.compared.items() if count)
    return f"{clusters} do not differ{partly}: {compared or 'nothing was found to compare'}"
