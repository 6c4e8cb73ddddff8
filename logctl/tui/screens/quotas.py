"""Quotas of users, client ids and addresses."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.wording import with_letters
from logctl.admin.quotas.listing import LIMIT_OF_COLUMN
from logctl.tui.control.actions import ONE, changes
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.optional import OptionalView, optional_source
from logctl.tui.view import Detail, Page
from logctl.tui.widgets.columns import MUTED, WARNING, TableColumn
from logctl.tui.widgets.styled import Line, labelled, wrapped

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_NOUNS: Final = {"client-id": "client id", "ip": "IP address"}
_NEARLY_FULL: Final = 0.9

QUOTA_PAGES: Final = (Page("Quotas", "quotas"), Page("Clients", "clients"))
QUOTAS: Final = optional_source("quotas", "DescribeClientQuotas", 10.0, "quota list")


def _read_use(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.quotas.explanations import present_use
    from logctl.admin.quotas.quotas import list_quotas

    cluster, deadline = session.cluster, session.deadline
    cluster.refresh(deadline)
    quotas = list_quotas(cluster, deadline) if visible and cluster.offers("DescribeQuotaUsage") else []
    shown = [quota for quota in quotas if str(quota.subject) in visible]
    rates = {str(quota.subject): present_use(cluster, quota, quotas, deadline) for quota in shown}
    return ReadItems([{"name": name, "rates": by_limit} for name, by_limit in rates.items() if by_limit])


_USE: Final = PolledSource("use of quotas", 3.0, _read_use, of_window=True)


def _whose(item: Item) -> dict[str, Any]:
    from logctl.admin.quotas.quotas import subject_arguments, subject_from

    return subject_arguments(subject_from(item["entity"]))


def _edit(items: Sequence[Item]) -> Mapping[str, Any]:
    from logctl.admin.quotas.quotas import typed_limit

    return {**_whose(items[0]), "limits": {key: typed_limit(key, value) for key, value in items[0]["limits"].items()}}


def limits_of(quota: Item) -> list[tuple[str, Line]]:
    """Each limit by its name, with its value and scope."""
    from logctl.admin.quotas.quotas import LIMITS, limit_text

    return [
        (name, [(limit_text(name, value), ""), (f" {LIMITS[name].each}" if name in LIMITS else "", MUTED)])
        for name, value in quota["limits"].items()
    ]


def _scope(quota: Item) -> str:
    kinds = " and ".join(_NOUNS.get(part["type"], part["type"]) for part in quota["entity"])
    if any(part["name"] is None for part in quota["entity"]):
        return f"This default quota applies separately to each {kinds} that has no quota of its own."
    return f"All connections of this {kinds} share the quota; a broker slows down a client that exceeds it."


class QuotasView(OptionalView):
    name = "quotas"
    title = "Quotas"
    read = "quota list"
    source = QUOTAS
    actions = (
        changes(
            "quotas.new",
            "New quota",
            ("quota", "set"),
            lambda items: dict.fromkeys(("limits", "user", "client")),
            "n",
            takes=0,
        ),
        changes("quotas.set", "Edit", ("quota", "set"), _edit, "e", ONE),
        changes(
            "quotas.unset",
            "Remove",
            ("quota", "unset"),
            lambda items: {"limits": list(items[0]["limits"]), **_whose(items[0])},
            "ctrl+d",
            ONE,
        ),
    )

    def sources(self) -> Sequence[PolledSource]:
        return QUOTAS, _USE

    def pages(self) -> Sequence[Page]:
        return QUOTA_PAGES

    def columns(self) -> Sequence[TableColumn]:
        name, *limits = super().columns()
        return [name._replace(least=28), *map(self._with_use, limits)]

    def _with_use(self, column: TableColumn) -> TableColumn:
        key = LIMIT_OF_COLUMN[column.title]

        def text(item: Item) -> str:
            share = self._shares(item).get(key)
            return column.text(item) if share is None else f"{share:.0%} of {column.text(item)}"

        def style(item: Item) -> str:
            return WARNING if self._shares(item).get(key, 0) >= _NEARLY_FULL else ""

        return column._replace(text=text, style=style)

    def _shares(self, quota: Item) -> dict[str, float]:
        """Return the used part of each limit whose present use is known."""
        use = None if self.store.reading(_USE.name).error else self.store.item(_USE.name, quota["name"])
        rates = use["rates"] if use else {}
        return {key: rates[key] / limit for key, limit in quota["limits"].items() if key in rates and limit}

    def detail(self, item: Item, width: int) -> Detail:
        from logctl.admin.quotas.quotas import limit_text

        limits, shares = dict(limits_of(item)), self._shares(item)
        for key, share in shares.items():
            rate = limit_text(key, float(f"{share * item['limits'][key]:.3g}"))
            limits[key] = [*limits[key], (f"; now {rate}", ""), (" on the busiest broker", MUTED)]
        return Detail(
            with_letters(item["name"]),
            [*labelled(list(limits.items()), width), *wrapped([(_scope(item), MUTED)], width)],
        )

    def notice(self) -> str:
        return (
            self.store.fact(QUOTAS.name, "lacking")
            or "there are no quotas; press n to set a quota, or tab to see the clients"
        )


VIEW = QuotasView
