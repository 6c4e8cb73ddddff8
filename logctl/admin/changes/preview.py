"""The preview of a plan, for every front end: the title with its risk, the consequences, the steps, and tables.

Long lists are cut with a count. A verbose preview has them whole, and ends with the raw difference of the states.
"""

from __future__ import annotations

import textwrap
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from enum import Enum, auto
from functools import partial
from typing import Any, Final, NamedTuple

from logctl.admin.changes.action import action_facts
from logctl.admin.changes.brief_warnings import merged_by_kind
from logctl.admin.changes.consequence import BROKER_CHART, BROKER_LOAD, Consequence, Severity, Source, Urgency
from logctl.admin.changes.drift import EXISTENCE
from logctl.admin.changes.operation import SAVE_FIRST, Change, Plan, Risk, Step
from logctl.admin.changes.preview_tables import PreviewTable, step_tables, tables_of
from logctl.admin.changes.resource_kinds import resource_kind
from logctl.admin.changes.snapshot import BY_STEP, Resource
from logctl.admin.changes.state_check import flat
from logctl.admin.listings.columns import Column
from logctl.admin.listings.setting_values import readable_value, with_units
from logctl.admin.listings.terminal import shows_only_ascii
from logctl.admin.listings.text import neutral
from logctl.admin.listings.wording import counted, join_names, procedure_lines

_SHOWN: Final = 20
_ROWS_SHOWN: Final = 11
_ROWS_SHOWN_MIN: Final = 3
_SCREEN_LINES: Final = 22
"""A terminal of 24 lines, without the question and the empty line above the question."""
_ALTERED_SHOWN: Final = 5
_TITLE_CELLS: Final = 100
_IN_GROUP_TABLE: Final = ("offsets-lost", "more-groups-changed")
INDENT: Final = "  "
SHELL_HINT: Final = "-v shows all"

DrawTable = Callable[[Sequence[Column], Sequence[Mapping[str, Any]]], str]


class LineRole(Enum):
    PLAIN = auto()
    WARNING = auto()
    ASIDE = auto()
    ADDED = auto()
    REMOVED = auto()
    CHANGED = auto()


_SIGNS: Final = {"+": LineRole.ADDED, "-": LineRole.REMOVED, "~": LineRole.CHANGED}


class PreviewLine(NamedTuple):
    """One line of a preview. `lead` stands before the text, and a wrapped text continues below its own start. `mark`
    follows the text, in the colour of `risk`. `chart`: returns the lines that a terminal shows above the text, for a
    width and whether only ASCII can be shown. `is_charted`: a terminal leaves the line out, as a chart replaces it.
    `needs_chart`: the text only explains the chart, and is left out with the chart."""

    text: str
    role: LineRole = LineRole.PLAIN
    lead: str = ""
    mark: str = ""
    risk: Risk = Risk.SAFE
    chart: Callable[[int, bool], list[str]] | None = None
    is_charted: bool = False
    needs_chart: bool = False


class Preview(NamedTuple):
    """The blocks of a preview, in their order. `verdict`: the risk and whether the plan can be undone; empty without
    steps. Each table comes with the lines below it. `cut_table`: returns the only table with so many rows, if that
    table may be cut to fit the screen."""

    title: str
    verdict: str
    consequences: list[PreviewLine]
    steps: list[PreviewLine]
    tables: list[tuple[PreviewTable, list[PreviewLine]]]
    differences: list[PreviewLine]
    cut_table: Callable[[int], tuple[PreviewTable, list[PreviewLine]]] | None = None
    last_line: str = ""

    def text(self, draw: DrawTable, width: int | None = None) -> str:
        """Return the blocks with empty lines between them. `draw` formats a table as the front end does. `width`: of
        the terminal; without one no line is wrapped."""
        text = self._joined(draw, width)
        excess = text.count("\n") - _SCREEN_LINES
        if self.cut_table and 0 < excess <= (rows := len(self.tables[0][0].rows)):
            table = self.cut_table(max(_ROWS_SHOWN_MIN, rows - excess - 1))  # one line counts the hidden rows
            return self._replace(tables=[table])._joined(draw, width)
        return text

    def _joined(self, draw: DrawTable, width: int | None) -> str:
        blocks = [
            self._heading(width) if self.verdict else "",
            lines_text(self.consequences, width, INDENT if self.verdict else ""),
            lines_text(self.steps, width),
            *(draw(table.columns, table.rows) + lines_text(below, width) for table, below in self.tables),
            lines_text(self.differences),
            self.last_line and f"{self.last_line}\n",
        ]
        return "\n".join(filter(None, blocks))

    def _heading(self, width: int | None) -> str:
        title = neutral(self.title)
        gap = 4 if width is None else min(width, _TITLE_CELLS) - len(title) - len(self.verdict)
        if gap >= 2:
            return f"{title}{' ' * gap}{self.verdict}\n"
        return lines_text([PreviewLine(self.title), PreviewLine(self.verdict)], width)


def with_charts(lines: Iterable[PreviewLine], width: int, is_ascii: bool = False) -> Iterator[PreviewLine]:
    """Yield the lines as a terminal of this width shows them."""
    for line in lines:
        if line.chart:
            *rows, legend = line.chart(width - len(line.lead), is_ascii)
            yield PreviewLine("")
            yield from (PreviewLine(row, lead=line.lead) for row in rows)
            yield PreviewLine(legend, LineRole.ASIDE, line.lead)
        if not line.is_charted:
            yield line


def lines_text(lines: Iterable[PreviewLine], width: int | None = None, indent: str = "") -> str:
    """Return the lines as text. Advice and lines of files are never wrapped, so that they can be copied."""
    pieces = []
    plain = (line for line in lines if not line.needs_chart)
    for line in plain if width is None else with_charts(lines, width - len(indent) - 1, shows_only_ascii()):
        lead, text = indent + neutral(line.lead), neutral(line.text + line.mark)
        if width is None or line.role not in (LineRole.PLAIN, LineRole.WARNING) or len(lead + text) <= width:
            pieces.append(lead + text if text or line.lead else "")
        else:
            indents: dict[str, Any] = {"initial_indent": lead, "subsequent_indent": " " * len(lead) or INDENT * 2}
            pieces += textwrap.wrap(text, width, break_long_words=False, break_on_hyphens=False, **indents)
    return "".join(f"{piece}\n" for piece in pieces)


def preview(plan: Plan, *, verbose: bool = False, hint: str | None = SHELL_HINT, shows_title: bool = True) -> Preview:
    """Return the preview. `hint`: how the front end gets to the verbose preview; None cuts nothing.
    `shows_title`: whether the front end shows the plan's title, which then replaces a single step with the same words.
    """
    more = None if verbose else hint
    changes = [change for change in plan.changes if _has_visible_states(change)]
    tables = [*tables_of(changes, plan.title), *step_tables(plan)]
    verdict = verdict_of(plan) if plan.steps else ""
    if not verbose and (summary := _summary(plan)):
        sentence, table = summary
        tables.append(table)
        plan = plan._replace(
            steps=(plan.steps[0]._replace(sentence=sentence),),
            consequences=tuple(entry for entry in plan.consequences if entry.kind not in _IN_GROUP_TABLE),
        )
    if not verbose and _only_deletes_described_topics(plan):
        sentence = f"delete these {len(plan.steps)} topics and every record in them"
        plan = plan._replace(steps=(plan.steps[0]._replace(sentence=sentence),))
    tabled = {change.resource for table in tables for change in table.covers}
    notes = [*map(PreviewLine, note_sentences(plan))]
    unlisted = {change.resource: change for change in changes if not verbose and change.resource not in tabled}
    steps = [
        *map(PreviewLine, (*service_lines(plan), *plan.summary)),
        *_cut(notes, "note", more),
        *_step_lines(plan if verbose else _without_tabled(plan, tabled), unlisted, more, shows_title=shows_title),
    ]
    return Preview(
        plan.title,
        verdict,
        consequence_lines(plan.consequences, more),
        steps,
        [_shown_table(table, more) for table in tables],
        _difference_lines(changes) if verbose else [],
        partial(_shown_table, tables[0], more) if len(tables) == 1 and not tables[0].keeps_rows else None,
        totals_line(plan),
    )


def _summary(plan: Plan) -> tuple[str, PreviewTable] | None:
    """Return the sentence and the table for several steps of one action, if that action has them."""
    if len(plan.steps) < 2 or len({step.action for step in plan.steps}) > 1:
        return None
    summary = action_facts(plan.steps[0].action).summary
    return summary(plan) if summary else None


def totals_line(plan: Plan) -> str:
    """Return how many resources a plan of state files adds, changes and deletes, and its drifts; else ''."""
    if not (files := plan.state_files):
        return ""
    added, changed, deleted = set[Resource](), set[Resource](), set[Resource]()
    for resource, before, after in plan.without_implied_changes().changes:
        if resource.kind == "replicas":
            changed.add(Resource("topic", resource.name.partition(":")[0]))
        else:
            (added if _is_absent(before) else deleted if _is_absent(after) else changed).add(resource)
    for resource, field, present, *_ in (*files.edits, *(files.drift or ())):
        if field == EXISTENCE and resource in changed:  # such as a soft deletion
            changed.remove(resource)
            (deleted if present else added).add(resource)
    counts = {"addition": added, "change": changed, "deletion": deleted}
    totals = [counted(len(members), noun) for noun, members in counts.items()]
    drift = files.drift or ()
    kept = sum(difference.is_kept for difference in drift)
    fates = {"kept": kept, "reverted": len(drift) - kept}
    totals += [f"{counted(count, 'drift')} {fate}" for fate, count in fates.items() if count] or ["0 drifts"]
    return ", ".join(totals)


def _is_absent(state: Mapping[str, Any] | None) -> bool:
    if state is None or state == {"latest": None}:  # the latter is a subject without versions
        return True
    return "limits" in state and set(state["limits"].values()) <= {None}


def _only_deletes_described_topics(plan: Plan) -> bool:
    """Return whether the plan has several steps, each of which only deletes a topic that a consequence names."""
    saves_topics = any(SAVE_FIRST in step.arguments for step in plan.steps)
    return not saves_topics and 1 < len(plan.steps) == sum(entry.kind == "topic-deleted" for entry in plan.consequences)


def note_sentences(plan: Plan) -> list[str]:
    """Return the plan's notes. They end in 'nothing to do', unless a plan without steps misses its aim."""
    ending = (
        "nothing changes"
        if not plan.steps and any(plan.state_files or one.source is Source.ESTIMATE for one in plan.consequences)
        else "nothing to do"
    )
    return [f"{note}; {ending}" for note in plan.notes]


def verdict_of(plan: Plan) -> str:
    """Return 'disruptive, can be undone'. A safe plan has only the second part."""
    from logctl.admin.changes.reversibility import irreversible_steps, loses_data

    final = irreversible_steps(plan)
    if len(final) == len(plan.steps):
        undo = "cannot be undone"
    elif loses_data(plan):
        undo = "undo does not restore data"
    else:
        undo = "can be undone in part" if final else "can be undone"
    return undo if plan.risk is Risk.SAFE else f"{plan.risk.name.lower()}, {undo}"


def consequence_lines(consequences: Iterable[Consequence], more: str | None = None) -> list[PreviewLine]:
    """Return the warnings, the labelled rows, the harmless warnings and the notes; each sentence once. `more`: the hint
    below a list that was cut; None cuts nothing."""
    entries = {
        (entry.label, entry.message, entry.kind == BROKER_CHART and index): entry  # each move has its own chart
        for index, entry in enumerate(consequences)
        if more is None or not _is_idle_chart(entry)
    }
    has_chart = any(entry.kind == BROKER_CHART for entry in entries.values())
    groups: dict[tuple[int, str], list[Consequence]] = {}
    for entry in merged_by_kind(entries.values()) if more else entries.values():
        rank = 1 if entry.label else 3 if entry.severity is Severity.NOTE else 2 if entry.urgency is Urgency.LAST else 0
        groups.setdefault((rank, entry.label), []).append(entry)
    label_cells = max((len(label) for _, label in groups), default=0) + 2
    lines = []
    for (rank, label), members in sorted(groups.items(), key=lambda item: item[0][0]):
        blank = " " * (2 + label_cells if label else 2)
        shown = members if more is None or len(members) <= _SHOWN + 1 else members[:_SHOWN]
        for index, entry in enumerate(shown):
            is_warning = entry.severity is Severity.WARNING
            lead = ("! " if is_warning else "  ") + ("" if index else label).ljust(len(blank) - 2)
            message, *steps = procedure_lines(entry.message)
            line = PreviewLine(message, LineRole.WARNING if is_warning else LineRole.PLAIN, lead)
            lines.append(_with_chart(line, entry, is_verbose=more is None) if has_chart else line)
            if entry.advice and entry.advice != next((later.advice for later in shown[index + 1 : index + 2]), ""):
                steps += procedure_lines(entry.advice)
            lines += [PreviewLine(step, LineRole.ASIDE, blank) for step in steps]
        lines += _rest(len(members) - len(shown), ("warning", "row", "warning", "note")[rank], more, blank)
    return lines


def _is_idle_chart(entry: Consequence) -> bool:
    """Return whether the entry is the chart of moves that shift neither bytes nor traffic, and do not rest on rates."""
    if entry.kind != BROKER_CHART or entry.fields.get("rates_ms"):
        return False
    return all(
        broker[f"{figure}_before"] == broker[f"{figure}_after"]
        for broker in entry.fields["brokers"]
        for figure in ("bytes", "bytes_per_second", "led_bytes_per_second")
    )


def _with_chart(line: PreviewLine, entry: Consequence, *, is_verbose: bool) -> PreviewLine:
    """Return the line for a preview that has a chart. The source of rates that only the chart uses is left to the
    verbose preview; gaps in these rates are always named."""
    if entry.kind != BROKER_CHART:
        return line._replace(is_charted=entry.kind == BROKER_LOAD and not is_verbose)
    from logctl.admin.changes.load_chart import load_chart

    chart = partial(load_chart, entry.fields["brokers"], shows_all=is_verbose)
    if entry.fields.get("rates_ms"):
        return line._replace(chart=chart)
    text = line.text if is_verbose else "; ".join(entry.fields.get("gaps", ()))
    return line._replace(text=text, chart=chart, needs_chart=True, is_charted=not text)


def warning_sentences(plan: Plan) -> list[str]:
    """Return the warnings of a plan that is carried out without a preview, each with its advice, the worst first. Those
    of state files are never cut, because they stand in a job's log."""
    entries = [entry for entry in plan.consequences if entry.severity is Severity.WARNING]
    harmful = [entry for entry in entries if entry.urgency is not Urgency.LAST]
    sentences = list(dict.fromkeys(entry.sentence for entry in merged_by_kind(harmful)))
    if len(sentences) > _SHOWN + 1 and not plan.state_files:
        sentences[_SHOWN:] = [f"and {len(sentences) - _SHOWN:,} more warnings; {SHELL_HINT}"]
    return sentences + [entry.sentence for entry in entries if entry.urgency is Urgency.LAST]


def service_lines(plan: Plan) -> list[str]:
    """Return a line for each service that the plan changes: 'Connect cluster: http://127.0.0.1:8083 (group
    billing)'."""
    if not plan.services:
        return []
    from logctl.admin.contexts.service_kinds import KINDS

    lines = []
    for name, urls in plan.services.items():
        local = (f" ({field} {value})" for field, value in plan.service_ids.get(name, {}).items() if field != "cluster")
        lines.append(f"{KINDS[name].title if name in KINDS else name}: {urls}{''.join(local)}")
    return lines


def history_text(changes: Sequence[Change], draw: DrawTable) -> str:
    """Return the changes of a past plan: the offsets of groups as a table, and the raw difference of the others."""
    tables = tables_of([change for change in changes if change.resource.kind == "group"])
    tabled = {change.resource for table in tables for change in table.covers}
    text = lines_text(_difference_lines(change for change in changes if change.resource not in tabled))
    return text + "".join(draw(table.columns, table.rows) for table in tables)


def _difference_lines(changes: Iterable[Change]) -> list[PreviewLine]:
    """Return each resource with the fields that differ, as the cluster writes them."""
    shown = filter(_has_visible_states, changes)
    return [line for change in shown for line in (PreviewLine(_resource_text(change)), *_difference(change))]


def _has_visible_states(change: Change) -> bool:
    """Return whether the states show what happens to the resource; otherwise only the steps do."""
    is_changed = change.before != change.after and BY_STEP not in (change.after or {})
    return is_changed and resource_kind(change.resource.kind).previews_states


def _cut(lines: list[PreviewLine], noun: str, more: str | None, shown: int = _SHOWN) -> list[PreviewLine]:
    if more is None or len(lines) <= shown + 1:
        return lines
    return [*lines[:shown], *_rest(len(lines) - shown, noun, more, " " * len(lines[0].lead))]


def _rest(count: int, noun: str, more: str | None, lead: str = "") -> list[PreviewLine]:
    return [PreviewLine(f"and {counted(count, f'more {noun}')}; {more}", LineRole.ASIDE, lead)] if count else []


def _shown_table(
    table: PreviewTable, more: str | None, shown: int = _ROWS_SHOWN
) -> tuple[PreviewTable, list[PreviewLine]]:
    rows = table.rows if more is None or len(table.rows) <= shown + 1 else table.rows[:shown]
    legend = [PreviewLine(text, LineRole.ASIDE) for text in (*table.notes, table.legend) if text]
    return table._replace(rows=rows), [*_rest(len(table.rows) - len(rows), "row", more), *legend]


def _without_tabled(plan: Plan, tabled: set[Resource]) -> Plan:
    """Return the plan with shorter sentences for the steps whose offsets or settings a table shows, and for
    the creation of a topic that a consequence describes."""
    is_described = any(entry.kind == "topic-created" for entry in plan.consequences)

    def shortened(step: Step) -> Step:
        if is_described and len(plan.steps) == 1 and not step.arguments.get("assignment"):
            return step._replace(sentence=plan.title) if plan.title == f"create {join_names(step.about)}" else step
        noun = action_facts(step.action).tabled_as
        if not noun or not step.about or not tabled.issuperset(step.about):
            return step
        if step.arguments.get("remove_members"):
            return step._replace(sentence=f"remove the members of {step.about[0]}, and change its offsets")
        is_whole_plan = len(plan.steps) == 1
        return step._replace(sentence=plan.title if is_whole_plan else f"change the {noun} of {join_names(step.about)}")

    return plan._replace(steps=tuple(map(shortened, plan.steps)))


def _step_lines(
    plan: Plan, unlisted: dict[Resource, Change], more: str | None, *, shows_title: bool
) -> list[PreviewLine]:
    """Return the steps, each with those of its `unlisted` resources that its sentence only counts. The riskiest step
    is never cut, and a single step that says no more than a shown title is left out."""
    steps = list(plan.steps)
    if more is not None and len(steps) > _SHOWN + 1:
        riskiest = max(steps, key=lambda step: step.risk)
        steps = steps[:_SHOWN] if riskiest in steps[:_SHOWN] else [*steps[: _SHOWN - 1], riskiest]
    lines = []
    for step in steps:
        resources = step.about or (tuple(unlisted) if len(plan.steps) == 1 else ())
        changes = [unlisted.pop(resource) for resource in resources if resource in unlisted]
        unnamed = [change for change in changes if len(changes) > 1 and not _is_named(change.resource, step)]
        line = _step_line(step, is_marked=len(plan.steps) > 1)
        lines += [] if shows_title and len(plan.steps) == 1 and line.text == plan.title else [line]
        shown = _SHOWN if any(None in (change.before, change.after) for change in unnamed) else _ALTERED_SHOWN
        lines += [*_cut([_resource_line(change) for change in unnamed], "change", more, shown), *_texts(step)]
    return [*lines, *_rest(len(plan.steps) - len(steps), "step", more)]


def _is_named(resource: Resource, step: Step) -> bool:
    """Return whether the step's sentence names the resource. A trim lists its partitions by their numbers."""
    return resource.kind == "log" or resource.name in step.sentence


def _step_line(step: Step, *, is_marked: bool) -> PreviewLine:
    checks = "check" if len(step.gates) == 1 else "checks"
    gates = f" (once the cluster passes the health {checks} named {', '.join(step.gates)})" if step.gates else ""
    undo = "" if step.undo is not None else ", cannot be undone"
    mark = f" [{step.risk.name.lower()}{undo}]" if is_marked and step.risk is not Risk.SAFE else ""
    return PreviewLine(with_units(step.sentence) + gates, mark=mark, risk=step.risk)


def _texts(step: Step) -> Iterator[PreviewLine]:
    """Yield what states cannot show: the changed lines of a schema or of a connector's settings, and the lines that
    the step's kind adds."""
    yield from (diff_line(line, INDENT) for line in step.arguments.get("diff", ()))
    if lines := resource_kind(step.action.partition(".")[0]).preview_lines:
        yield from lines(step)


def diff_line(line: str, lead: str) -> PreviewLine:
    """Return a line of a diff, with the role that its first character gives."""
    return PreviewLine(line, _SIGNS.get(line[:1], LineRole.ASIDE), lead)


def _resource_text(change: Change) -> str:
    kind, name = change.resource
    return f"node {name.replace('@', ' in ', 1)}" if kind == "process" else str(change.resource)


def _resource_line(change: Change) -> PreviewLine:
    sign = "+" if change.before is None else "-" if change.after is None else "~"
    return diff_line(f"{sign} {_resource_text(change)}", INDENT)


def _difference(change: Change) -> Iterator[PreviewLine]:
    before, after = flat(change.before or {}), flat(change.after or {})
    if change.after is None:
        after = {key: None for key, value in before.items() if value is not None}
    for key, value in after.items():
        if value is None:
            yield diff_line(f"- {key}: {_values_text(key, before.get(key))}", INDENT)
        elif before.get(key) is None:
            yield diff_line(f"+ {key}: {_values_text(key, value)}", INDENT)
        elif before[key] != value:
            yield diff_line(f"~ {key}: {_values_text(key, before[key], value)}", INDENT)


def _values_text(field: str, *values: object) -> str:
    """Return the exact values of a field, and those of a setting also with units: '60000 -> 1000 (1 min -> 1 s)'."""
    exact = " -> ".join(map(str, values))
    group, _, setting = field.partition(".")
    readable = " -> ".join(readable_value(setting, text) or text for text in map(str, values))
    return f"{exact} ({readable})" if group == "configs" and readable != exact else exact
