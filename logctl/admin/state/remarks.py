"""Words the notes and warnings of a state plan."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Final

from logctl.admin.acls.acls import rules_seen
from logctl.admin.acls.overruling import regranted
from logctl.admin.acls.rules import rule_of_text
from logctl.admin.changes.consequence import Consequence, Severity, Urgency, distinct, warning
from logctl.admin.changes.drift import EXISTENCE, Difference, OnDrift
from logctl.admin.changes.operation import Plan, StateFiles
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.journal.applied import applied_name
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.state.access_plans import declared_rules
from logctl.admin.state.compared import Compared
from logctl.admin.state.files import Declared
from logctl.admin.state.kind_plan import KindPlan
from logctl.admin.state.three_way import Comparison, LastApplied
from logctl.admin.state.topic_plans import declared_topics
from logctl.client.admin.configs import OF_A_MOVE
from logctl.common.advice import Command

if TYPE_CHECKING:
    from logctl.admin.state.plan import ApplyState

_MATCHES: Final = "the cluster already matches the state files"
_ONLY_DRIFT: Final = "the cluster differs from the state files only by drift, which is kept"
_ACCESS_SHOWN: Final = 20


def with_remarks(whole: Plan, state: ApplyState, parts: list[KindPlan], snapshot: Snapshot) -> Plan:
    """Return the plan with its note, and with the warnings about what the plan leaves or has not compared."""
    removals = state.declared.removals
    strays = [sentence for part in parts for sentence in part.strays]
    left_behind = [sentence for part in parts for sentence in part.left_behind]
    unverified = [sentence for part in parts for sentence in part.unverified]
    unverified += (
        f"topic {name} is no longer declared, and cannot be removed: {error.message}; "
        "to let go of it, name it under `unmanaged`"
        for name, error in state.hidden_topics.items()
    )
    if removals.deletes:
        unverified += _uncompared_settings(state.declared, snapshot)
    remarks = [*_leftovers(left_behind, strays)]
    keeps_drift = bool(state.declared.kept or state.declared.kept_passwords)
    unmet = [sentence for part in parts for sentence in part.unmet]
    note = _unchanged_note(strays, left_behind, unverified, unmet, keeps_drift=keeps_drift)
    if names := join_names(name for part in parts for name in part.uncompared):
        sentence = f"a cluster does not reveal passwords, so those declared for {names} were not compared"
        if whole.steps or strays or left_behind or unverified or unmet or keeps_drift:
            advice = f"to apply a changed password, add --set-passwords or run {Command('user alter')}"
            remarks.append(Consequence("passwords-not-compared", Severity.NOTE, f"{sentence}; {advice}"))
        else:
            note = f"no differences found; the passwords of {names} were not compared (--set-passwords sets them)"
    if state.declared.skipped:
        note = f"{note.replace(_MATCHES, 'no differences found')}; {state.declared.skipped}"
    return whole._replace(
        notes=() if whole.steps else (note,),
        consequences=distinct(
            (
                *(warning("declaration-ignored", text) for text in state.declared.warnings),
                *(warning("declaration-doubtful", text) for part in parts for text in part.warnings),
                *(warning("not-compared", text) for text in unverified),
                *(warning("declaration-unmet", text) for text in unmet),
                *whole.consequences,
                *remarks,
            )
        ),
        state_files=StateFiles(drift=()),
        wants=whole.wants._replace(settings=(), configs=whole.wants.topics != ()),
    )


def first_apply_warnings(
    edits: Sequence[Difference], last: LastApplied, on_drift: str | None
) -> tuple[Consequence, ...]:
    """Warn if the operator relies on applied values that are not there, as in a job without a shared journal."""
    replacing = (edit.resource for edit in edits if edit.present is not None)
    unrecorded = sorted({str(resource) for resource in replacing if applied_name(resource) not in last.entries})
    if not (unrecorded and on_drift in (OnDrift.KEEP, OnDrift.REFUSE)):
        return ()
    message = f"no earlier apply of {join_names(unrecorded)} is recorded, so each difference there is an edit"
    return (warning("first-apply", message, "check that the plan replaces no hotfix"),)


def first_access_warnings(
    edits: Sequence[Difference], comparison: Comparison, on_drift: str | None
) -> Iterator[Consequence]:
    """Name the users and ACLs that a first apply creates. After a restore they are refused, because the files may
    lack a hotfix of the former cluster."""
    creations = (edit.resource for edit in edits if edit.field == EXISTENCE and edit.present is None)
    if access := sorted(str(resource) for resource in creations if resource.kind in ("acl", "user")):
        message = f"no apply of these files is recorded, so this plan creates {join_names(access, _ACCESS_SHOWN)}"
        advice = "after a restore, check that no hotfix had withdrawn this access"
        if on_drift != OnDrift.REVERT and comparison.has_restored_topic():
            yield warning("withdrawn-access-returns", message, advice)
        elif on_drift in (OnDrift.KEEP, OnDrift.REFUSE):
            yield warning("first-apply", message, advice)


def regrant_warnings(declared: Declared, snapshot: Snapshot, last: LastApplied) -> Iterator[Consequence]:
    """Yield a warning for each applied ACL that is gone from the cluster, and whose access a new ACL gives back."""
    wanted = declared_rules(declared)
    present = set(rules_seen(snapshot)) if wanted else set()
    added = [rule for rule in wanted if rule not in present and f"acl/{rule}" not in last.entries]
    if not added:
        return
    existing = {f"acl/{rule}" for rule in present}
    gone = (name for name, entry in last.entries.items() if entry.declared and name not in existing)
    rules = (rule_of_text(name.removeprefix("acl/")) for name in gone if name.startswith("acl/"))
    withdrawn = [rule for rule in rules if rule and rule.permission == "allow"]
    for rule, grant in regranted(withdrawn, added, (*present, *wanted)):
        yield warning(
            "withdrawn-access-returns",
            f"this plan gives back withdrawn access: '{rule}' was deleted outside the files, which add '{grant}'",
            "to keep that access closed, also declare the ACL with `permission: deny`",
            withdrawn=rule._asdict(),
            added=grant._asdict(),
        )._replace(urgency=Urgency.FIRST)


def superseding_warnings(resources: Iterable[Compared], last: LastApplied) -> Iterator[Consequence]:
    """Yield a warning for each subject whose edited schema follows a version that no file has declared."""
    for compared in resources:
        entry = last.entries.get(applied_name(compared.resource))
        latest, declared = compared.versions
        if entry and 0 < entry.subject_version < latest < declared:
            yield warning(
                "version-superseded",
                f"version {latest} of {compared.resource} was registered outside the files, and the edited schema "
                "replaces it as the latest version",
                f"check that the file also has the changes of version {latest}",
                resource=compared.resource._asdict(),
            )._replace(urgency=Urgency.FIRST)


def _leftovers(left_behind: Sequence[str], strays: Sequence[str]) -> Iterator[Consequence]:
    """Yield a warning for each undeclared thing that stays."""
    remarks = [
        *(warning("left-behind", f"{it} is no longer declared, and stays", "--prune removes it") for it in left_behind),
        *(
            warning("undeclared", f"{it} is not declared in the state files", "--delete would delete it")
            for it in strays
        ),
    ]
    return (remark._replace(urgency=Urgency.LAST) for remark in remarks)


def _uncompared_settings(declared: Declared, snapshot: Snapshot) -> Iterator[str]:
    """Yield a warning for the topics that have settings of their own, but are declared without `configs`."""
    topics = [snapshot.topics.get(wanted.name) for wanted, _ in declared_topics(declared) if wanted.configs is None]
    if names := [topic.name for topic in topics if topic and set(topic.configs or ()).difference(OF_A_MOVE)]:
        yield (
            f"the settings of {join_names(names)} are neither compared nor removed: declare `configs`, or `configs: "
            f"{{}}`"
        )


def _unchanged_note(
    strays: Sequence[str],
    left_behind: Sequence[str],
    unverified: Sequence[str],
    unmet: Sequence[str],
    *,
    keeps_drift: bool,
) -> str:
    """Return the note of a plan without steps, which claims a match only if nothing was left out or has drifted."""
    remarks = []
    if unmet:
        remarks.append(f"the cluster differs from {counted(len(unmet), 'declaration')}, which no apply can change")
    if left_behind:
        remarks.append(f"the files have left {counted(len(left_behind), 'item')} behind, which --prune removes")
        remarks.append("to let go of a resource without removing it, name it under `unmanaged`")
    if strays:
        remarks.append(f"the cluster has {counted(len(strays), 'undeclared item')}, which only --delete removes")
    if keeps_drift:
        return "; ".join(["the cluster has drift, which is kept", *remarks]) if remarks or unverified else _ONLY_DRIFT
    if unverified and not unmet:
        remarks.append("the declarations hold, apart from what was left out")
    return "; ".join(remarks) or _MATCHES
