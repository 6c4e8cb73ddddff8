"""The clients of the cluster or of one topic, busiest first, with keys that set and remove a client's quota."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, cast

from logctl.admin.listings.columns import plain, rate
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted
from logctl.admin.quotas.client_listing import client_columns, client_label
from logctl.client.names import check_name
from logctl.common.errors import Declined
from logctl.common.system import shell_words
from logctl.security.quotas import ANONYMOUS, USER
from logctl.tui.control.actions import NOTHING, ONE, Action, Dashboard, changes
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import poller, reasons
from logctl.tui.screens.quotas import QUOTA_PAGES
from logctl.tui.screens.topic_page import TopicPage, summary_source
from logctl.tui.view import Detail, Page, field_lines
from logctl.tui.widgets.columns import MUTED, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import Line, table_lines

if TYPE_CHECKING:
    from logctl.admin.catalogue.read_registry import Poll
    from logctl.admin.contexts.session import Session
    from logctl.tui.app import DashboardApp
    from logctl.tui.data.store import ReadingStore

_TOPICS_SHOWN: Final = 30
_TOPIC_COLUMNS: Final = all_listed(
    (plain("TOPIC", "topic"), rate("IN", "bytes_in_per_s"), rate("OUT", "bytes_out_per_s"))
)


def quota_arguments(items: Sequence[Item]) -> Mapping[str, Any]:
    """Return the entity of a quota that applies to the client whatever other quotas exist, and the client's rates.

    Raises Declined for a client that no quota can single out.
    """
    from logctl.wire.messages.describe_clients import NAME_CHARS_MAX

    item = items[0]
    user, client_id = item["user"], item["client_id"]
    if client_id is None:
        raise Declined("a quota needs this client's id or user, and the cluster reports neither")
    if not 0 < len(client_id) < NAME_CHARS_MAX or client_id in ("*", "<default>"):
        if user in (None, ANONYMOUS):
            raise Declined("without a login or a usable client id, only a default quota limits a client")
        client_id = None
    has_user_quota = any(part["type"] == USER for quota in item["quotas"] for part in quota["entity"])
    return {
        "user": None if user == ANONYMOUS and not has_user_quota else user,
        "user_defaults": user is None and has_user_quota,
        "client": client_id,
        "rates": {"consumer_byte_rate": item["bytes_out_per_s"], "producer_byte_rate": item["bytes_in_per_s"]},
    }


def _removal(items: Sequence[Item]) -> Mapping[str, Any]:
    """Return the arguments that remove the client's most specific quota. Default quotas are left alone."""
    from logctl.admin.quotas.quotas import subject_arguments, subject_from

    own = [quota for quota in items[0]["quotas"] if any(part["name"] for part in quota["entity"])]
    if not own:
        raise Declined("this client has no quota of its own")
    entity = max((quota["entity"] for quota in own), key=len)
    limits = [quota["limit"] for quota in own if quota["entity"] == entity]
    return {"limits": limits, **subject_arguments(subject_from(entity))}


def _undo(dashboard: Dashboard, items: Sequence[Item]) -> None:
    """Preview the undo of this dashboard's last quota change."""
    from logctl.tui.control.journal_jobs import undo

    app = cast("DashboardApp", dashboard)
    for job in reversed(app.jobs):
        actions = {step.action for step in job.plan.steps} if job.plan else set()
        if job.plan_id and job.cluster is app.cluster and actions == {"quota.change"}:
            undo(app, job.plan_id)
            return
    raise Declined("no quota was changed in this dashboard; ctrl+d removes a client's quota")


def _throttled_style(item: Item) -> str:
    return WARNING if item["throttled_percent"] else MUTED


class ClientsView(TopicPage):
    name = "clients"
    title = "Clients"
    actions = (
        changes("clients.quota", "Limit", ("quota", "set"), quota_arguments, "L", ONE),
        Action("clients.undo", "Undo", _undo, "u", NOTHING, ("audit", "undo")),
        changes("clients.unset", "Remove limit", ("quota", "unset"), _removal, "ctrl+d", ONE, review=True),
    )

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        if argument:
            check_name(argument)
        self.topic = argument
        self._source = PolledSource(f"clients {argument}".rstrip(), 2.0, self._read)

    def sources(self) -> Sequence[PolledSource]:
        return (self._source, summary_source(self.topic)) if self.topic else (self._source,)

    @cached_property
    def _poll(self) -> Poll:
        return poller("cluster clients", topic=self.topic or None)

    def _read(self, session: Session, visible: Sequence[str]) -> ReadItems:
        view = self._poll(session)
        return ReadItems(list(view.items), reasons(view.errors), {"unknown": view.footnotes, "shape": view.observed})

    def pages(self) -> Sequence[Page]:
        return super().pages() or QUOTA_PAGES

    def summary(self) -> Sequence[Line]:
        unknown = self.store.fact(self._source.name, "unknown") or ()
        return [*super().summary(), *([(neutral(sentence), MUTED)] for sentence in unknown)]

    def layout_key(self) -> Mapping[str, bool]:
        return self.store.fact(self._source.name, "shape") or {"has_reports": True, "has_estimates": False}

    def columns(self) -> Sequence[TableColumn]:
        columns = client_columns(**self.layout_key())
        styles = {"THROTTLED": _throttled_style, "CLIENT-ID": lambda item: MUTED if item["connections"] == 0 else ""}
        return all_listed([column for column in columns if not (self.topic and column.title == "TOPICS")], styles)

    def detail(self, item: Item, width: int) -> Detail:
        from logctl.admin.quotas.quotas import limit_text, subject_from

        quotas = [
            f"{quota['limit']} {limit_text(quota['limit'], quota['value'])} of {subject_from(quota['entity']).phrase}"
            for quota in item["quotas"]
        ]
        connections = "" if item["connections"] is None else f", {counted(item['connections'], 'connection')}"
        fields = [
            ("user", item["user"] or "unknown"),
            ("address", f"{item['address'] or 'unknown'}{connections}"),
            ("software", item["software"] or "unknown"),
            ("topics", ", ".join(item["topics"]) if item["connections"] is None else ""),
            ("groups", ", ".join(item["groups"])),
            ("throttled", f"{duration_text(item['throttled_ms'])} in all" if item["throttled_ms"] else ""),
            *(("quota", text) for text in quotas),
        ]
        lines = field_lines([(label, neutral(text)) for label, text in fields if text], width)
        if item["traffic"] and item["connections"] is not None and not self.topic:
            lines += table_lines(_TOPIC_COLUMNS, item["traffic"][:_TOPICS_SHOWN], width)
        return Detail(neutral(client_label(item)), lines)

    def faulty(self, item: Item) -> bool:
        return bool(item["throttled_percent"])

    def notice(self) -> str:
        return f"no client was seen using {self.topic or 'the cluster'} in the last five minutes"

    def command(self) -> str:
        return shell_words.join(["logctl", "cluster", "clients", *(["--topic", self.topic] if self.topic else [])])


VIEW = ClientsView
