"""Whether a change may go ahead, must be asked about, or is refused: a decision from a few inputs, and nothing else.

    guard of the context   a safe change           a risky one (disruptive, destructive)
    none                   goes ahead              -y, or a yes at the terminal
    confirm                -y, or a yes            -y, or a yes
    type-name              -y, or a yes            the name typed at the terminal, or --confirm NAME; -y is not enough
    read-only              refused                 refused

The name is the resource's, or the context's where a plan changes several resources. `--confirm NAME` stands for -y
everywhere, and a wrong NAME is refused everywhere: a script that means another cluster or topic is stopped. With
LOGCTL_READ_ONLY=1, and on a cluster whose id is not the one that the context expects, every change is refused.
A plan that is taken over from another machine needs -y or a yes even if it is safe.

A change that breaks the site's rules (admin/rules) is refused unless a reason overrides the rules. The reason replaces
no confirmation, and does not help while a context's rules cannot be read.

A warning whose kind has the class harm or unmet (`consequence_classes.txt`) refuses the plan, unless that kind is
allowed. A terminal asks about each such kind instead, but -y and --confirm only mean "do not ask", and allow none.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from enum import Enum
from typing import Final, NamedTuple

from logctl.admin.changes.brief_warnings import merged_by_kind
from logctl.admin.changes.consequence import Consequence
from logctl.admin.changes.consequence_classes import ConsequenceClass
from logctl.admin.changes.operation import Plan, Risk
from logctl.admin.changes.resource_kinds import resource_kind
from logctl.admin.changes.snapshot import Resource
from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError

NONE: Final = "none"
CONFIRM: Final = "confirm"
TYPE_NAME: Final = "type-name"
READ_ONLY: Final = "read-only"
LEVELS: Final = (NONE, CONFIRM, TYPE_NAME, READ_ONLY)
_RULES_SHOWN: Final = 5
_HARMS_SHOWN: Final = 10
"""Of each kind."""


class GuardVerdict(Enum):
    GO = "go"
    ASK = "ask"
    ASK_NAME = "ask for the name"
    REFUSE = "refuse"


class GuardDecision(NamedTuple):
    """The verdict; `sentence` and `hint` of a refusal; `name`: what must be typed where the verdict is ASK_NAME.
    `broken_rules`: the rules that cause the refusal, or that are overridden. `harms`: the consequences that cause the
    refusal, or that must be asked about first. `reasons`: each reason of a refusal that has several."""

    verdict: GuardVerdict
    sentence: str = ""
    hint: str = ""
    name: str = ""
    broken_rules: tuple[str, ...] = ()
    harms: tuple[Consequence, ...] = ()
    reasons: tuple[str, ...] = ()

    @property
    def harm_kinds(self) -> list[str]:
        return list(dict.fromkeys(harm.kind for harm in self.harms))


class HarmRefused(Declined):
    """A plan would do harm that was not allowed, or would miss its aim. `kinds`: what --allow would have to name."""

    def __init__(self, decision: GuardDecision, hint: str) -> None:
        super().__init__(decision.sentence, hint)
        self.harms, self.kinds = decision.harms, decision.harm_kinds
        self.lines = decision.reasons

    def document(self) -> dict[str, object]:
        return {**super().document(), "allow": self.kinds}


class RulesCheck(NamedTuple):
    """The result of checking a plan against the site's rules. `broken`: a sentence for each broken rule. `fault`: why
    the rules cannot be read. `override`: the operator's reason for an exception. `hint`: what to do about a broken
    rule, where the command has no override."""

    broken: tuple[str, ...] = ()
    fault: LogctlError | None = None
    override: str | None = None
    hint: str = ""


class GuardInputs(NamedTuple):
    """What the decision rests on.

    `level`: one of LEVELS; an unknown one counts as read-only. `confirmed`: the NAME of --confirm. `interactive`: there
    is a terminal for questions. `read_only`: LOGCTL_READ_ONLY=1. `expected_cluster_id`: of the context, where
        it has one. `allowed`: the kinds of harm that the operator has allowed.
    """

    level: str = NONE
    context: str | None = None
    yes: bool = False
    confirmed: str | None = None
    interactive: bool = False
    read_only: bool = False
    expected_cluster_id: str | None = None
    rules: RulesCheck = RulesCheck()
    allowed: frozenset[str] = frozenset()


def decide(plan: Plan, inputs: GuardInputs) -> GuardDecision:
    """Decide whether the plan may run, needs a confirmation, or is refused."""
    if forbidden := _forbidden(plan, inputs):
        return forbidden
    needed = _confirmation_needed(plan, inputs)._replace(broken_rules=inputs.rules.broken)
    broken = rules_refusal(plan, inputs.rules)
    if not (harms := unallowed(plan, inputs.allowed)):
        return broken or needed
    others = [decision for decision in (broken, needed) if decision and decision.verdict is GuardVerdict.REFUSE]
    if others or not inputs.interactive or inputs.yes or inputs.confirmed is not None:
        return harm_refusal(plan, harms, others)
    return needed._replace(
        verdict=GuardVerdict.ASK if needed.verdict is GuardVerdict.GO else needed.verdict, harms=harms
    )


def unallowed(plan: Plan, allowed: Collection[str]) -> tuple[Consequence, ...]:
    """Return the consequences that refuse the plan. A plan without steps does no harm, but can miss its aim."""
    if plan.stages:
        return tuple(harm for stage in plan.stages for harm in unallowed(stage, {*allowed, *plan.allowed}))
    return tuple(
        entry
        for entry in plan.consequences
        if entry.refuses and entry.kind not in allowed and entry.kind not in plan.allowed
        if plan.steps or entry.category is ConsequenceClass.UNMET
    )


def harm_refusal(plan: Plan, harms: Sequence[Consequence], others: Sequence[GuardDecision] = ()) -> GuardDecision:
    """Return the refusal of these harms, together with the plan's other refusals. The hint has the harmless ways, and
    `allow_hint` the rest."""
    sentences = [sentence for kind in by_kind(harms).values() for sentence in harm_sentences(kind)]
    reasons = [f"cannot {plan.title}: {sentence}" for sentence in sentences[:1]] + sentences[1:]
    ways = (next(filter(None, (harm.advice for harm in kind)), "") for kind in by_kind(harms).values())
    return GuardDecision(
        GuardVerdict.REFUSE,
        "; ".join((*reasons, *(other.sentence for other in others))),
        "; ".join(dict.fromkeys(filter(None, (*ways, *(other.hint for other in others))))),
        broken_rules=tuple(rule for other in others for rule in other.broken_rules),
        harms=tuple(harms),
        reasons=(*reasons, *(other.sentence for other in others)),
    )


def by_kind(harms: Iterable[Consequence]) -> dict[str, list[Consequence]]:
    grouped: dict[str, list[Consequence]] = {}
    for harm in harms:
        grouped.setdefault(harm.kind, []).append(harm)
    return grouped


def harm_sentences(harms: Sequence[Consequence]) -> list[str]:
    """Return the first few sentences about one kind of harm, without their advice, and count the others."""
    sentences = list(dict.fromkeys(harm._replace(advice="").sentence for harm in merged_by_kind(harms)))
    if (more := len(sentences) - _HARMS_SHOWN) > 1:
        sentences[_HARMS_SHOWN:] = [f"and {more:,} more of the kind {harms[0].kind}"]
    return sentences


def allow_hint(kinds: Iterable[str]) -> str:
    """Return the shell's way to allow these kinds."""
    return f"to proceed anyway, add {' '.join(f'--allow {kind}' for kind in kinds)}"


def rules_refusal(plan: Plan, rules: RulesCheck) -> GuardDecision | None:
    """Return the refusal that follows from the site's rules, if any."""
    if rules.fault is not None:
        hint = "; ".join(filter(None, (rules.fault.hint, "changes are refused until the rules file is repaired")))
        return GuardDecision(GuardVerdict.REFUSE, f"cannot {plan.title}: {rules.fault.message}", hint)
    if not rules.broken or rules.override:
        return None
    hint = "for an exception, make the change with --override-rules REASON; the audit journal keeps the reason"
    if rules.hint:
        hint = rules.hint
    elif plan.state_files:
        hint = (
            "nothing is applied: take that edit back in the files, so that the other edits can be applied; for an "
            "exception, an operator applies the same files once with --override-rules REASON, and the audit journal "
            "keeps the reason"
        )
    sentence = f"cannot {plan.title}: {broken_rules_text(rules.broken)}"
    return GuardDecision(GuardVerdict.REFUSE, sentence, hint, broken_rules=rules.broken)


def broken_rules_text(broken: tuple[str, ...]) -> str:
    """Join the first few sentences, and count the others."""
    more = len(broken) - _RULES_SHOWN
    return "; ".join(broken[:_RULES_SHOWN]) + (f"; and {more:,} more" if more > 0 else "")


def _confirmation_needed(plan: Plan, inputs: GuardInputs) -> GuardDecision:
    name = name_of(plan, inputs.context)
    if inputs.confirmed is not None:
        return GuardDecision(GuardVerdict.GO) if inputs.confirmed == name else _wrong_name(plan, inputs.confirmed, name)
    risky = plan.risk is not Risk.SAFE
    if inputs.level == TYPE_NAME and risky:
        if inputs.interactive:
            return GuardDecision(GuardVerdict.ASK_NAME, name=name)
        sentence = f"cannot {plan.title} without --confirm; -y is not enough for this change"
        return GuardDecision(GuardVerdict.REFUSE, f"{sentence}{_where(inputs)}", f"add --confirm {name}")
    if inputs.yes or (inputs.level == NONE and not risky and not plan.is_taken_over):
        return GuardDecision(GuardVerdict.GO)
    if inputs.interactive:
        return GuardDecision(GuardVerdict.ASK)
    sentence = f"cannot {plan.title} without a confirmation, and there is no terminal for the prompt"
    return GuardDecision(GuardVerdict.REFUSE, f"{sentence}{_where(inputs)}", "add -y to confirm")


def name_of(plan: Plan, context: str | None) -> str:
    """Return the name that confirms the plan: the name of its resource, or of the context if the plan has several
    resources."""
    resources = [change.resource for change in plan.changes]
    resources = [resource for resource in resources if resource_kind(resource.kind).names_plan] or resources
    implied = {kind for resource in resources for kind in resource_kind(resource.kind).implies}
    names = list(dict.fromkeys(_short(resource) for resource in resources if resource.kind not in implied))
    return names[0] if len(names) == 1 else context or "yes"


def _short(resource: Resource) -> str:
    """Return the name without its details, such as the id of a node without its log directory."""
    separator = resource_kind(resource.kind).name_ends_at
    return resource.name.partition(separator)[0] if separator else resource.name


def _forbidden(plan: Plan, inputs: GuardInputs) -> GuardDecision | None:
    if inputs.read_only:
        sentence = f"cannot {plan.title}: LOGCTL_READ_ONLY=1 refuses every change"
        return GuardDecision(GuardVerdict.REFUSE, sentence, "unset LOGCTL_READ_ONLY to allow changes")
    expected, actual = inputs.expected_cluster_id, plan.cluster_id
    if expected is not None and actual != expected:
        connected = f"cluster {actual}" if actual else "a cluster without an id"
        return GuardDecision(
            GuardVerdict.REFUSE,
            f"cannot {plan.title}: {_context(inputs)} expects cluster {expected}, but is connected to {connected}",
            f"run {Command('cluster info')} to check which cluster the context's addresses reach",
        )
    if inputs.level not in (NONE, CONFIRM, TYPE_NAME):
        unknown = f" because its protection level, --guard {inputs.level!r}, is unknown to this logctl"
        known = "" if inputs.level == READ_ONLY else unknown
        return GuardDecision(
            GuardVerdict.REFUSE,
            f"cannot {plan.title}: {_context(inputs)} is read-only{known}",
            f"run `logctl context show{f' {inputs.context}' if inputs.context else ''}` to see the context's guard "
            "(its protection against changes)",
        )
    return None


def _wrong_name(plan: Plan, given: str, name: str) -> GuardDecision:
    sentence = f"cannot {plan.title}: --confirm {given} does not match the name to confirm, which is {name}"
    return GuardDecision(GuardVerdict.REFUSE, sentence)


def _context(inputs: GuardInputs) -> str:
    return "the context" if inputs.context is None else f"context {inputs.context}"


def _where(inputs: GuardInputs) -> str:
    return "" if inputs.level == NONE else f" ({_context(inputs)} is protected with --guard {inputs.level})"
