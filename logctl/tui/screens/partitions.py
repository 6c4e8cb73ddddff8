"""Partitions with leaders, replicas and faults: all of them, those of a topic, or those that a broker holds."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import compress
from operator import is_not, itemgetter
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.columns import count, size
from logctl.admin.listings.units import NOT_READ, UNKNOWN, size_text
from logctl.admin.topics.partition_listing import LISTED, MOVING, items_of
from logctl.common.errors import UsageError
from logctl.common.system import shell_words
from logctl.tui.charts.drawing import ChartSet
from logctl.tui.control.actions import changes, names, opens
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import of_metadata, reasons
from logctl.tui.panes.topic import traffic_charts, traffic_sources
from logctl.tui.screens.topic_page import TopicPage, summary_source
from logctl.tui.view import Detail, field_lines
from logctl.tui.widgets.columns import ALERT, ESSENTIAL, GOOD, MUTED, WARNING, TableColumn, all_listed, figure, listed
from logctl.tui.widgets.styled import Line, Span, wrapped

if TYPE_CHECKING:
    from logctl.admin.changes.snapshot import Topic
    from logctl.admin.contexts.session import Session
    from logctl.admin.topics.topics import FoundTopics
    from logctl.tui.data.store import ReadingStore

OF_BROKER: Final = "broker="
"""The argument 'broker=2' means the partitions with a replica on that broker; no topic's name has such a form."""

_STYLES: Final = {
    "offline": ALERT, "under-min-isr": ALERT, "under-replicated": WARNING, "at-min-isr": WARNING,
}  # fmt: skip
"""The worst first."""


class _Partitions:
    """Reads what the argument of the view means."""

    def __init__(self, argument: str) -> None:
        _, of_broker, broker = argument.rpartition(OF_BROKER)
        if of_broker and not broker.isdecimal():
            raise UsageError(f"{broker!r} is not the id of a broker")
        self.broker = int(broker) if of_broker else None
        self.topic = "" if of_broker else argument
        self._context: tuple[Any, ...] = ()
        self._min_isr: Mapping[str, int] = {}
        self._known: dict[str, tuple[Topic, list[Item]]] = {}

    def __call__(self, session: Session, visible: Sequence[str]) -> ReadItems:
        if self.topic:
            from logctl.admin.topics.topics import TopicSelection, list_topics

            return self._read(session, list_topics(session.cluster, TopicSelection((self.topic,)), session.deadline))
        name = f"partitions of the dashboard {self.broker}"
        items = of_metadata(session, name, lambda found: self._read(session, found))
        if self._min_isr:
            session.cluster.derived.pop(name, None)  # it depends on a setting too
        return items

    def _read(self, session: Session, topics: FoundTopics) -> ReadItems:
        found = self._with_circumstances(session, topics)
        items = self._items(found)
        if self.broker is not None:
            items = [item for item in items if self.broker in item["replicas"]]
        return ReadItems(items, reasons(found.failures))

    def _items(self, found: FoundTopics) -> list[Item]:
        context = found.moving, found.live, found.min_isr
        before = self._known if context == self._context else {}
        known = {topic.name: (topic, _rows(found, topic, before.get(topic.name))) for topic in found.topics}
        self._context, self._min_isr, self._known = context, found.min_isr, known
        return [row for _, rows in known.values() for row in rows]

    def _with_circumstances(self, session: Session, found: FoundTopics) -> FoundTopics:
        """The topics with what decides on their faults."""
        from logctl.admin.changes.snapshot import moves
        from logctl.admin.topics.topics import min_isr_of

        cluster, deadline = session.cluster, session.deadline
        moving = moves(cluster, deadline) or {}
        # min.insync.replicas can matter only where a replica is not in sync.
        lacking = [
            topic.name for topic in found.topics if any(len(one.isr) < len(one.replicas) for one in topic.partitions)
        ]
        return found._replace(
            moving=moving, live=frozenset(cluster.brokers), min_isr=min_isr_of(cluster, lacking, deadline)
        )


def _rows(found: FoundTopics, topic: Topic, known: tuple[Topic, list[Item]] | None) -> list[Item]:
    """The rows of partitions that are the same objects as in `known` are used again: making a row takes far longer."""
    partitions = topic.partitions
    if known is None or len(known[1]) != len(partitions) or known[0].internal != topic.internal:
        return _new_rows(found, topic)
    before, rows = known
    if before is topic:
        return rows
    changed = list(compress(range(len(rows)), map(is_not, before.partitions, partitions, strict=False)))
    new_rows = _new_rows(found, topic._replace(partitions=tuple(partitions[index] for index in changed)))
    rows = rows.copy()
    for index, row in zip(changed, new_rows, strict=True):
        rows[index] = row
    return rows


def _new_rows(found: FoundTopics, topic: Topic) -> list[Item]:
    return [{**item, "internal": topic.internal} for item in items_of(found._replace(topics=[topic]))]


def _figures(session: Session, visible: Sequence[str]) -> ReadItems:
    """Sizes at the leaders and offsets of the partitions in the window."""
    from logctl.admin.partitions.partitions import parse_places
    from logctl.client.admin.log_dirs import leader_sizes
    from logctl.client.admin.partition_offsets import edges

    places = parse_places([name for name in visible if ":" in name])
    wanted = {topic: numbers for topic, numbers in places.items() if numbers}
    if not wanted:
        return ReadItems(())
    session.cluster.refresh(session.deadline, wanted)
    found = edges(session.cluster, wanted, session.deadline)
    sizes = leader_sizes(
        session.cluster, [(name, one) for name, ones in wanted.items() for one in ones], session.deadline
    )
    items = []
    for topic, numbers in wanted.items():
        first, end = dict(enumerate(found.first.of(topic))), dict(enumerate(found.end.of(topic)))
        items += [
            {
                "name": f"{topic}:{number}",
                "size_bytes": sizes.get((topic, number)),
                "first_offset": first.get(number),
                "end_offset": end.get(number),
            }
            for number in numbers
        ]
    # That a partition has no leader is in its row already.
    return ReadItems(items, reasons({name: one for name, one in found.failures.items() if name.startswith("broker ")}))


FIGURES: Final = PolledSource("partition figures", 3.0, _figures, of_window=True)


def _worst_first(item: Item) -> list[str]:
    faults: list[str] = item["faults"]
    return [*(fault for fault in _STYLES if fault in faults), *(fault for fault in faults if fault not in _STYLES)]


def _fault_style(item: Item) -> str:
    return _STYLES.get(_worst_first(item)[0], MUTED) if item["faults"] else MUTED


def _by_list(column: TableColumn) -> TableColumn:
    """Sorted by the list itself, since to make its text for each of many rows takes long."""
    field = column.title.lower()
    return column._replace(value=lambda item: item[field] or None)


def _offsets_text(figures: Item) -> str:
    first, end = figures["first_offset"], figures["end_offset"]
    if first is None or end is None:
        return UNKNOWN
    return f"{first:,} to {end - 1:,}" if end > first else f"no records, log end offset {end:,}"


def _replica_state(item: Item, broker: int) -> Span:
    if broker in item["offline"]:
        return "offline", ALERT
    if broker in (item["adding"] or ()):
        return "being added", ""
    if broker in (item["removing"] or ()):
        return "being removed", ""
    return ("in sync", GOOD) if broker in item["isr"] else ("out of sync", WARNING)


def _replicas(item: Item) -> Line:
    """Grouped by state: 'brokers 3, 2 in sync; broker 1 offline'."""
    by_state: dict[Span, list[str]] = {}
    for broker in item["replicas"]:
        by_state.setdefault(_replica_state(item, broker), []).append(str(broker))
    groups = [
        (f"{'broker' if len(brokers) == 1 else 'brokers'} {', '.join(brokers)} {state}", role)
        for (state, role), brokers in by_state.items()
    ]
    return [span for group in groups for span in (("; ", ""), group)][1:]


def _meaning(item: Item, fault: str) -> str:
    """What the fault means for clients."""
    in_sync = len(item["isr"])
    return {
        "offline": "the partition has no leader, so reads and writes fail",
        "under-min-isr": f"partition has {in_sync} of {item['min_isr']} required replicas in sync: acks=all fails",
        "at-min-isr": "acks=all writes fail if one more replica falls behind",
        "under-replicated": f"{in_sync} of {len(item['replicas'])} replicas are in sync",
        "no-preferred-leader": f"the preferred leader, broker {item['replicas'][0]}, is not the current leader",
    }.get(fault, "")


def _to_move(items: Sequence[Item]) -> Mapping[str, Any]:
    """Return the partitions, with their brokers only if all have the same replicas."""
    brokers, *others = {",".join(map(str, item["replicas"])) for item in items}
    return {"partitions": [item["name"] for item in items], "to": None if others else brokers}


class Partitions(TopicPage):
    name = "partitions"
    title = "Partitions"
    actions = (
        opens("partitions.messages", "Records", "messages", "enter|m"),
        opens("partitions.configs", "Settings", "configs", "s", "topic", hint=False),
        changes(
            "partitions.elect",
            "Elect preferred leader",
            ("partition", "elect"),
            lambda items: {"partitions": [item["name"] for item in items], "preferred": True},
            "E",
        ),
        changes("partitions.move", "Move replicas", ("reassign", "move"), _to_move, "M"),
        changes("partitions.lead", "Choose the leader", ("partition", "transfer-leader"), names("partitions")),
        changes(
            "partitions.trim",
            "Delete old records",
            ("topic", "trim"),
            lambda items: {"topics": [item["name"] for item in items], "before_offset": None},
            "ctrl+d",
        ),
    )

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        interval_s = 5.0 if not argument or argument.startswith(OF_BROKER) else 2.0
        self.topic = "" if argument.startswith(OF_BROKER) else argument
        self.has_charts = bool(self.topic)
        self._rows = PolledSource(f"partitions {argument}".rstrip(), interval_s, _Partitions(argument))

    def sources(self) -> Sequence[PolledSource]:
        return (self._rows, FIGURES, *([summary_source(self.topic)] if self.topic else ()))

    def detail(self, item: Item, width: int) -> Detail | None:
        figures = self.store.item(FIGURES.name, item["name"])
        leader = [("none", ALERT)] if item["leader"] is None else [(f"broker {item['leader']}", "")]
        fields: list[tuple[str, str | Line]] = [
            ("leader", [*leader, (f", epoch {item['leader_epoch']}", MUTED)]),
            ("size", NOT_READ if figures is None else size_text(figures["size_bytes"])),
            ("offsets", NOT_READ if figures is None else _offsets_text(figures)),
            ("replicas", _replicas(item)),
        ]
        worst_first = _worst_first(item)
        faults = [[(f"{fault}: ", _STYLES.get(fault, MUTED)), (_meaning(item, fault), "")] for fault in worst_first]
        explained = [piece for line in faults for piece in wrapped(line, width, 2)]
        return Detail(item["name"], [*field_lines(fields, width), *explained])

    def charts(self, item: Item) -> ChartSet:
        return traffic_charts(self.store, self.topic, "Writes to all partitions") if self.topic else ChartSet()

    def detail_sources(self, item: Item) -> Sequence[PolledSource]:
        return traffic_sources(self.store, self.topic) if self.topic else ()

    def columns(self) -> Sequence[TableColumn]:
        styles = {
            "LEADER": lambda item: ALERT if item["leader"] is None else "",
            "ISR": lambda item: WARNING if "under-replicated" in item["faults"] else "",
            "FAULTS": _fault_style,
        }
        name, leader, replicas, isr, faults, *others = all_listed(LISTED.columns, styles)
        moving = listed(MOVING)._replace(value=lambda item: item["adding"] or item["removing"] or None)
        figures = [
            figure(column, self.store, FIGURES.name, missing=NOT_READ)
            for column in (
                size("SIZE", "size_bytes", spare=1),
                count("END", "end_offset", spare=2),
                count("START", "first_offset", wide=True),
            )
        ]
        faults = faults._replace(text=lambda item: " + ".join(_worst_first(item)) or UNKNOWN, spare=ESSENTIAL, least=18)
        name = name._replace(rank=itemgetter("topic", "partition"))
        if len(self.topic) > name.least:  # the title has the topic
            name = name._replace(text=lambda item: str(item["partition"]), value=itemgetter("partition"), number=True)
        brokers = [column._replace(is_searched=False) for column in (_by_list(replicas), _by_list(isr), moving)]
        return [name, leader, *brokers, _by_list(faults), *figures, *others]

    def faulty(self, item: Item) -> bool:
        return bool(item["faults"])

    def internal(self, item: Item) -> bool:
        """A fault is shown wherever it is."""
        return bool(item["internal"]) and not item["faults"] and not self.argument

    def command(self) -> str:
        if self.argument.startswith(OF_BROKER):
            return shell_words.join(["logctl", "logdir", "describe", "--broker", self.argument.removeprefix(OF_BROKER)])
        return shell_words.join(["logctl", "partition", "list", *self.argument.split()])


VIEW = Partitions
