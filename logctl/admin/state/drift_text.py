"""Describes drift, the lines with which a state file adopts it, and the names by which an operator reverts it."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Final

from logctl.admin.changes.consequence import Consequence, Urgency, note, warning
from logctl.admin.changes.drift import EXISTENCE, ITERATIONS, LATEST_VERSION, PASSWORD, Author, Difference, OnDrift
from logctl.admin.contexts.protection import only_backup_store
from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target import BACKUP_STORE_VARIABLE
from logctl.admin.journal.applied import applied_name
from logctl.admin.journal.listing import author_text
from logctl.admin.listings.setting_values import with_units
from logctl.admin.listings.wording import join_names
from logctl.admin.state.foreign_topics import STRIMZI, TOPICCTL
from logctl.admin.team.field_values import OPTIONAL, PRIVATE
from logctl.common.advice import Command
from logctl.common.patterns import matches
from logctl.common.system.shell_words import quote

REVERTIBLE_ADDITIONS: Final = ("topic", "quota", "user")
"""The kinds of which --revert-drift removes an added field. Services plan before the drift is known."""
_CHOICES: Final = (
    "--on-drift keep applies only the files' edits, and prints the lines that adopt the drift; "
    "--revert-drift KIND/NAME reverts the drift of one resource, and --on-drift revert that of all declared values"
)
_FOREIGN_SETTINGS: Final = {STRIMZI: "`spec.config`", TOPICCTL: "`spec.settings`"}
_SECTIONS: Final = {"topic": "`configs`", "quota": "`limits`", "user": "`mechanisms`"}
_WHY_KEPT: Final[dict[str | None, str]] = {
    None: "an apply does not remove an added value unasked",
    OnDrift.REVERT: "--on-drift revert restores only the values that the files declare",
    OnDrift.REFUSE: "--on-drift refuse stops only a plan that would revert drift",
}


def drift_sentence(drift: Difference) -> str:
    """Return what has changed outside the files, and who made the change."""
    resource, field, author = drift.resource, drift.field, drift.author
    present, declared = drift.present, drift.declared
    if _is_version(drift):
        return f"the latest version of {resource} is {present}, but the file has the schema of version {declared}"
    if _is_password(drift):
        text = f"the password of {resource} was set"
    elif _is_about_existence(drift):
        subject = resource if field == EXISTENCE else f"the {field} password of {resource}"
        text = f"{subject} was {'created' if present else 'deleted'}"
    else:
        text = f"{resource} got {field}={present}" if present is not None else f"{resource} lost {field}"
    who = _by_whom(author) if author else "outside the files"
    if drift.is_recreated:
        who = "when the topic was deleted and created again"
    elif drift.is_restored:
        who = f"when it was restored from a backup{f' {who}' if author else ''}"
    wanted = f"; the file has {field}={declared}" if declared and not _is_about_existence(drift) else ""
    return with_units(f"{text} {who}{wanted}")


def _by_whom(author: Author) -> str:
    return f"by {author_text(author._asdict())} at {author.at}, in change {author.id}"


def _is_password(drift: Difference) -> bool:
    return drift.resource.kind == "user" and drift.field == PASSWORD


def _is_version(drift: Difference) -> bool:
    return drift.resource.kind == "subject" and drift.field == LATEST_VERSION


def _is_about_existence(drift: Difference) -> bool:
    """Return whether the field stands for a whole resource or for a user's credential."""
    return drift.field == EXISTENCE or (drift.resource.kind == "user" and drift.field != ITERATIONS)


def version_advice(subject: str, latest: int, declared: int, where: str) -> str:
    """Return how to adopt a subject's latest version, or how to make the declared schema the latest version."""
    adoption = f"to adopt version {latest}, declare its schema at {where}"
    if declared > latest:
        return f"{adoption}; to register the declared schema again, apply the files"
    deletion = Command(t"schema delete {subject} --version {latest}")
    others = f", and likewise the other versions after {declared}" if latest > declared + 1 else ""
    return f"{adoption}; to soft-delete it, run {deletion}{others}"


def reverted_warning(drift: Difference, harm: str, *, is_refused: bool) -> Consequence:
    message = f"this plan reverts drift{harm and f', which {harm}'}: {drift_sentence(drift)}"
    advice = _CHOICES if is_refused else ""
    return warning("hotfix-reverted" if is_refused else "changes-reverted", message, advice, **_fields(drift))._replace(
        urgency=Urgency.FIRST if harm else Urgency.USUAL
    )


def kept_warning(
    drift: Difference, on_drift: str | None = OnDrift.KEEP, command: str = "", others: Sequence[str] = ()
) -> Consequence:
    """Return the warning about drift that stays. Unless the operator has asked to keep drift, the advice says why the
    drift stays, and has the whole `command` that reverts the drift. `others`: its other drifted fields."""
    message = f"drift is kept: {drift_sentence(drift)}"
    is_dropped = drift.resource.kind == "topic" and not drift.where and drift.field != EXISTENCE
    if is_dropped:
        message += f", so {drift.resource} is not removed"
    elif drift.is_edited:
        message += ", and the file's edit is not applied"
    option = f"--revert-drift {quote(applied_name(drift.resource))}"
    revert = f"run `{drift.apply_command} {option}`" if drift.apply_command else f"add {option}"
    if others:
        revert += f", which also reverts {join_names(others)}"
    if _is_password(drift):
        advice = f"to set the declared password, {revert}"
    elif _is_version(drift):
        advice = version_advice(drift.resource.name, int(drift.present or 0), int(drift.declared or 0), drift.where)
    elif drift.is_recreated:
        advice = ""  # `recreation_warnings` advises once for the topic
    elif _has_added_partitions(drift):
        advice = f"partitions cannot be removed, so {_adoption(drift)}"
    elif drift.is_restored:
        advice = f"to add the missing partitions, {revert}"
    elif is_dropped:
        advice = f"to remove it all the same, {revert}"
    elif drift.is_added and on_drift != OnDrift.KEEP:
        removal = option if _is_revertible(drift) else "--delete"
        advice = f"{_WHY_KEPT[on_drift]}; to adopt it, {_adoption(drift)}; to remove it, run `{command} {removal}`"
    elif not _is_revertible(drift):
        advice = f"to adopt it, {_adoption(drift)}"
    else:
        advice = f"to adopt it, {_adoption(drift)}; to revert it, {revert}"
    return warning("drift-kept", message, advice, **_fields(drift))._replace(urgency=Urgency.LAST)


def _has_added_partitions(drift: Difference) -> bool:
    is_count = drift.resource.kind == "topic" and drift.field == "partitions"
    return is_count and bool(drift.present and drift.declared and int(drift.present) > int(drift.declared))


def edit_row(edit: Difference) -> Consequence:
    """Return the row that sets an edit apart from the reverts of the same plan."""
    resource, field, present, declared = edit.resource, edit.field, edit.present, edit.declared
    if field == EXISTENCE:
        text = f"{'delete' if present else 'add'} {resource}"
    else:
        text = f"remove {field} of {resource}" if declared is None else f"set {field}={declared} of {resource}"
    return note("file-edited", with_units(text), **_fields(edit))._replace(label="Edits of the files")


def with_decisions(
    drift: Iterable[Difference], on_drift: str | None, patterns: Sequence[str]
) -> tuple[Difference, ...]:
    """Return the drift, marked as chosen where --revert-drift names the resource, and as kept where the plan leaves
    the drift. An exact name is no pattern, because the name of an ACL can contain '*'."""
    drift = tuple(drift)
    exact = {name for entry in drift for name in _names(entry)}.intersection(patterns)
    wildcards = [pattern for pattern in patterns if pattern not in exact]

    def decided(entry: Difference) -> Difference:
        is_named = any(name in exact or matches(name, wildcards) for name in _names(entry))
        is_chosen = is_named and _is_revertible(entry)
        stays_unless_chosen = entry.is_added or on_drift == OnDrift.KEEP
        return entry._replace(is_chosen=is_chosen, is_kept=stays_unless_chosen and not is_chosen)

    return tuple(map(decided, drift))


def _is_revertible(drift: Difference) -> bool:
    """Return whether --revert-drift can revert the drift."""
    return not drift.is_added or drift.resource.kind in REVERTIBLE_ADDITIONS


def unused_reverts(drift: Sequence[Difference], patterns: Sequence[str]) -> Iterator[str]:
    """Yield a warning for each value of --revert-drift that reverts nothing."""
    names = [name for entry in drift if entry.is_chosen for name in _names(entry)]
    for pattern in patterns:
        if not any(matches(name, [pattern]) for name in names):
            yield (
                f"--revert-drift {pattern} matches no drift that the plan can revert; name a resource such as "
                "topic/orders, and add --delete for a resource that was added"
            )


def _names(drift: Difference) -> tuple[str, str]:
    return applied_name(drift.resource), drift.resource.name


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
    """Return the edit that adopts the drift, with the rules that were overridden for the drift."""
    edit = _adopting_edit(drift)
    if not (drift.author and drift.author.broken_rules):
        return edit
    edit += f"; that change overrode the rules ({join_names(drift.author.broken_rules)})"
    if drift.resource.kind == "topic":
        edit += ", and `state lint --rules` fails for a value that breaks a rule, unless its `when` exempts the topic"
    return edit


def _adopting_edit(drift: Difference) -> str:
    """Return the edit after which the files declare the present value."""
    kind, field, where = drift.resource.kind, drift.field, drift.where
    if not where:
        return (
            f"add `- {drift.declaration}` to `{kind}s` of owner {drift.owner}"
            if drift.declaration
            else f"copy its entry from {Command('state export')} to a file of owner {drift.owner}"
        )
    if field == EXISTENCE:
        return f"remove the entry at {where}" + (", or replace it with the ACLs that stay" if kind == "acl" else "")
    section = "the entry" if field in (*OPTIONAL, ITERATIONS) else _SECTIONS.get(kind, "`config`")
    if drift.owner in _FOREIGN_SETTINGS:
        section = _FOREIGN_SETTINGS[drift.owner] if section == "`configs`" else "the matching field of `spec`"
    field = field.removeprefix(PRIVATE)
    if drift.present is None:
        return f"remove `{field}` from {section} at {where}"
    value = drift.present if drift.present.lstrip("-").isdecimal() else json.dumps(drift.present)
    return f"write `{field if _is_about_existence(drift) else f'{field}: {value}'}` in {section} at {where}"


def recreation_warnings(drift: Sequence[Difference], session: Session) -> Iterator[Consequence]:
    """Yield a warning for each topic that was deleted and created again. Only the operator's own store is named,
    because a journal can be forged."""
    for topic, author in {entry.resource: entry.author for entry in drift if entry.is_recreated}.items():
        store = only_backup_store(session.target, session.connection_settings)
        restore = Command(t"backup restore {['--store', store] if store else []} --topic {topic.name} --replace")
        where = "" if store else f", with the store in {BACKUP_STORE_VARIABLE}"
        yield warning(
            "topic-recreated",
            f"{topic} was deleted{f' {_by_whom(author)},' if author else ''} and created again, perhaps by a producer",
            f"if a backup has its earlier records{where}, stop the topic's clients and run {restore}; "
            f"--revert-drift topic/{topic.name} brings back only the declared partitions and settings",
            topic=topic.name,
        )._replace(urgency=Urgency.FIRST)
