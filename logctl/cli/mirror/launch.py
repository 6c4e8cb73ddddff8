"""From the options of `mirror run` to the service, a single pass or a dry run."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import cache, cached_property, partial
from typing import TYPE_CHECKING, Any, Final

import typer

from logctl.admin.contexts.record_settings import masks_origin, own_masks_origin
from logctl.admin.contexts.services import service_settings
from logctl.admin.contexts.session import Session, session_with
from logctl.admin.contexts.target import mirror_side
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted, join_names
from logctl.cli.mirror.run_options import durations_s, rate_bytes_per_s, requested_definition
from logctl.cli.service.run_command import PreparedService, ServiceCall, ServiceLaunch
from logctl.cli.shell import output
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command, advising
from logctl.common.errors import (
    DeadlineExceeded,
    Declined,
    LogctlError,
    OperationFailed,
    PartialFailure,
    Unreachable,
    UsageError,
)
from logctl.common.patterns import is_pattern
from logctl.common.regex_spelling import looks_like_regex
from logctl.services.mirror.model.account import SourceAccount
from logctl.services.mirror.model.control import MirrorControl, read_control
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_rules import GroupVerdict
from logctl.services.mirror.model.instance_status import MirrorProblem
from logctl.services.mirror.model.pattern_checks import NothingSelected, check_patterns, read_source_names
from logctl.services.mirror.server.settings import MirrorSettings, MirrorSource, MirrorTiming
from logctl.services.registry.plugin import REGISTRY

if TYPE_CHECKING:
    from logctl.services.mirror.admin.schemas import SchemaCopier
    from logctl.services.mirror.server.single_pass import PassResult
    from logctl.services.runtime.process import Service

_REGISTRY_TIMEOUT_S: Final = 15.0
_SHOWN_FAILURES: Final = 50
_NOT_MOVED: Final = {
    GroupVerdict.ACTIVE_ON_TARGET: "the groups have members on the target cluster",
    GroupVerdict.FOREIGN_OFFSET: "the groups have offsets on the target cluster that the mirror did not write",
    GroupVerdict.NOT_TRANSLATED: "some of the offsets cannot be translated",
    GroupVerdict.LEFT_BEHIND: "the target cluster serves no share groups, or has other types of groups with these ids",
}


def prepare_mirror(
    launch: ServiceLaunch, options: Mapping[str, Any], once: bool, dry_run_form: output.Format | None
) -> PreparedService:
    """Raises UsageError and Declined; typer.Exit after a dry run."""
    timing, rate = MirrorTiming(*durations_s(options)), rate_bytes_per_s(options)
    source = _resolve(launch, options, "from", "source", writes=False)
    target = _resolve(launch, options, "to", "target", writes=dry_run_form is None)
    requested = requested_definition(options, source.target.context, target.target.context)
    if dry_run_form is not None:
        _check_masks(source, target)
        with advising(target.target):
            _show_dry_run(source, target, requested, dry_run_form, launch.timeout_s)
        raise typer.Exit
    if once:
        for call in (source, target):
            with advising(call.target), call.connection_settings.client() as client:
                Cluster(client).refresh(Deadline(launch.timeout_s))
    elif launch.mode == "--systemd-unit":
        _check_without_source(requested)

    def main(service: Service) -> None:
        from logctl.services.mirror.server.supervisor import copy_once, serve

        service.check_cluster_with(partial(_check_masks, source, target))
        with _sessions(source, target) as for_schemas, _sessions(source, target) as for_account:
            for_schemas[1].cluster.warn_operator = cache(partial(service.log, "warning"))
            schemas, read_account = _RegistrySchemas(*for_schemas), partial(_read_account, *for_account)
            settings = MirrorSettings(requested, _mirror_source(source), timing, rate, schemas, read_account, once)
            if once:
                result = copy_once(service, settings)
                _warn_of_transactions(source, result, launch.timeout_s)
                with advising(target.target):
                    _summarize(requested.name, result)
                if not (result.topics or requested.copies_schemas):
                    raise NothingSelected(requested.name)
            else:
                serve(service, settings)

    return target, main


def _resolve(launch: ServiceLaunch, options: Mapping[str, Any], name: str, side: str, *, writes: bool) -> ServiceCall:
    registry = options.get(f"{side}-registry")
    if registry is not None and not options.get("schemas"):
        raise UsageError(f"--{side}-registry requires --schemas")
    call = launch.call(mirror_side(options[name])._replace(services={REGISTRY.name: registry or ""}), writes=writes)
    service_settings(REGISTRY, call.target, call.connection_settings)  # refuses an invalid URL
    _refuse_masks(side, own_masks_origin(call.target, call.connection_settings))
    return call


def _check_masks(source: ServiceCall, target: ServiceCall) -> None:
    """Raise Declined if any context's masks apply to a side. A mirror must start while its source is down."""
    for side, call in (("target", target), ("source", source)):
        with suppress(DeadlineExceeded, Unreachable):
            _refuse_masks(side, masks_origin(call.target, call.connection_settings))


def _refuse_masks(side: str, origin: str) -> None:
    if origin:
        raise Declined(
            f"the mirror cannot run: masking rules apply to the {side} cluster ({origin}), but a mirror copies records "
            "unmasked",
            "run the mirror with contexts (saved cluster connections) that set no masking rules (property logctl.mask)",
        )


def _check_without_source(requested: MirrorDefinition) -> None:
    """Raises UsageError for a regular expression. Only the source could tell whether a group has a name like 'a|b'."""
    check_patterns(requested, {}, None)
    for group in (*requested.groups, *requested.excluded_groups):
        if looks_like_regex(group) and not is_pattern(group):
            output.warn(f"{group} looks like a regular expression or a list, but matches only a group of this name")


def _mirror_source(call: ServiceCall) -> MirrorSource:
    context = call.connection_settings.context
    return MirrorSource(call.connection_settings.client, None if context is None else context.cluster_id)


def _show_dry_run(
    source: ServiceCall, target: ServiceCall, requested: MirrorDefinition, form: output.Format, timeout_s: float
) -> None:
    from logctl.services.mirror.admin.dry_run import dry_run, dry_run_lines
    from logctl.services.mirror.server import start

    with (
        session_with(source.connection_settings, source.target, timeout_s) as reading,
        session_with(target.connection_settings, target.target, timeout_s) as writing,
    ):
        clusters, deadline = (reading.cluster, writing.cluster), writing.deadline
        control = read_control(writing.cluster, requested.name, deadline)
        start.refuse_other_cluster(str(writing.context), writing.expected_cluster_id, writing.cluster.cluster_id)
        start.refuse_failed_over(control)
        definition = start.resolve_definition(requested, *clusters, control, reading.expected_cluster_id, deadline)
        names = read_source_names(reading.cluster, definition, deadline)
        for sentence in check_patterns(definition, names, control.definition):
            output.warn(sentence)
        view = dry_run(reading, writing, definition)
    for sentence in view.extra["warnings"]:
        output.warn(sentence)
    output.show(view, form)
    if form in (output.Format.TABLE, output.Format.WIDE):
        output.write("".join(f"{neutral(line)}\n" for line in dry_run_lines(view)))
    if control.definition is not None and (changes := start.definition_changes(control.definition, definition)):
        output.note(neutral(f"all instances of mirror {definition.name} would switch to these options: {changes}"))
    if view.errors:
        failures = ["; ".join(filter(None, (error.message, error.hint))) for error in view.errors.values()]
        raise PartialFailure(f"mirror {definition.name} would be incomplete: the dry run found problems", failures)


class _RegistrySchemas:
    """Loads the libraries for schemas only when a definition asks for schemas."""

    def __init__(self, source: Session, target: Session) -> None:
        self._sessions = source, target

    @cached_property
    def _copier(self) -> SchemaCopier:
        from logctl.services.mirror.admin.schemas import SchemaCopier

        return SchemaCopier(*self._sessions)

    def check(self, deadline: Deadline, *, is_new: bool = False) -> None:
        from logctl.services.mirror.admin.schemas import mirror_registries, require_import_mode

        _, target = mirror_registries(*self._sessions, deadline)
        if is_new:
            require_import_mode(target)

    def copy(self, definition: MirrorDefinition, topics: Collection[str], deadline: Deadline) -> list[MirrorProblem]:
        return self._copier(definition, topics, deadline)


@contextmanager
def _sessions(source: ServiceCall, target: ServiceCall) -> Iterator[tuple[Session, Session]]:
    with (
        session_with(source.connection_settings, source.target, _REGISTRY_TIMEOUT_S) as reading,
        session_with(target.connection_settings, target.target, _REGISTRY_TIMEOUT_S) as writing,
    ):
        yield reading, writing


def _read_account(
    reading: Session, writing: Session, definition: MirrorDefinition, control: MirrorControl, deadline: Deadline
) -> SourceAccount:
    from logctl.services.mirror.admin.account import source_account

    return source_account(reading.until(deadline), writing.until(deadline), definition, control)


def _summarize(mirror: str, result: PassResult) -> None:
    """Raises OperationFailed if something was not copied."""
    from logctl.services.mirror.server.status_report import stop_sentences

    done = result.partitions - len(result.stops) - len(result.held)
    output.write(
        f"mirror {mirror} copied {counted(result.records, 'record')} ({size_text(result.size_bytes)}); {done:,} of "
        f"{counted(result.partitions, 'partition')} in {counted(result.topics, 'topic')} reached the source's end "
        "offset\n"
    )
    _summarize_groups(result)
    _summarize_account(mirror, result.account)
    failures = stop_sentences(result.stops)
    failures += ["; ".join(filter(None, (problem, advice))) for _, problem, advice in result.problems]
    for sentence in failures[:_SHOWN_FAILURES]:
        output.warn(neutral(sentence))
    if len(failures) > _SHOWN_FAILURES:
        output.warn(f"only the first {_SHOWN_FAILURES} of the mirror's {len(failures):,} problems are shown")
    if failures:
        counts = {"stopped partition": len(result.stops), "other problem": len(result.problems)}
        found = " and ".join(counted(count, noun) for noun, count in counts.items() if count)
        raise OperationFailed(
            f"mirror {mirror} is incomplete: {found}", f"{Command(t'mirror status {mirror}')} shows the mirror's state"
        )


def _warn_of_transactions(source: ServiceCall, result: PassResult, timeout_s: float) -> None:
    """Name the open transactions at which partitions have ended."""
    if not result.held:
        return
    from logctl.admin.partitions.partitions import place_text
    from logctl.admin.transactions.open import oldest_open

    with source.connection_settings.client() as client:
        cluster, deadline, transactions = Cluster(client), Deadline(timeout_s), {}
        with suppress(LogctlError):  # the warning then names no transaction
            cluster.refresh(deadline, {topic for topic, _ in result.held})
            transactions = oldest_open(cluster, result.held, deadline)
    places: dict[str, list[str]] = {}
    for partition, (offset, end) in sorted(result.held.items()):
        transaction = transactions.get(partition)
        name = str(transaction) if transaction and transaction.offset < end else "a transaction"
        places.setdefault(name, []).append(f"{place_text(partition)} (offsets {offset} to {end - 1})")
    for name, labels in list(places.items())[:_SHOWN_FAILURES]:
        output.warn(neutral(f"not copied, because {name} was open on the source cluster: {join_names(labels, 10)}"))
    show = Command("txn producers --open", on=source.target)
    output.note(f"run the mirror again after the transactions have ended; {show} shows them")


def _summarize_account(mirror: str, account: SourceAccount | None) -> None:
    from logctl.services.mirror.admin.account_report import account_lines, undecided_warning

    command = str(Command(t"mirror account {mirror}"))
    if account is None:
        output.warn(f"the account of the source cluster could not be read; {command} reads it again")
        return
    output.write("".join(f"{neutral(line)}\n" for line in account_lines(account, command)))
    if warning := undecided_warning(account):
        output.warn(neutral(warning))


def _summarize_groups(result: PassResult) -> None:
    if result.groups and not any(problem.area == "groups" for problem in result.problems):
        moved = sum(verdicts.isdisjoint(_NOT_MOVED) for verdicts in result.groups.values())
        total = counted(len(result.groups), "consumer group")
        output.write(f"translated offsets are on the target cluster for {moved:,} of {total}\n")
    for verdict, reason in _NOT_MOVED.items():
        if groups := [group for group, verdicts in result.groups.items() if verdict in verdicts]:
            outcome = "the offsets of these consumer groups were not all copied to the target cluster"
            output.warn(neutral(f"{outcome}, because {reason}: {join_names(groups, 10)}"))
    if groups := [group for group, verdicts in result.groups.items() if GroupVerdict.INEXACT in verdicts]:
        reason = "their offsets are too old to be translated exactly, or precede the target topic's first record"
        outcome = "on the target cluster, these consumer groups may read records again or miss records"
        output.warn(neutral(f"{outcome}, because {reason}: {join_names(groups, 10)}"))
