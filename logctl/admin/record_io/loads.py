"""The way from the checks of a load to its first record: the decision, and the creation of a missing topic."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from logctl.admin.changes.consequence import Consequence
from logctl.admin.contexts.session import Session
from logctl.admin.record_io.decision import Permit, RecordWork
from logctl.admin.records.configured import has_masks
from logctl.admin.records.loading.checks import TOPIC_MISSING, LoadChecks
from logctl.admin.records.loading.encoders import Encoding
from logctl.admin.records.loading.key_routing import KeyOptions, KeyRouter
from logctl.admin.records.loading.load import Load
from logctl.client.producing.producer import Producer


def load_checks(session: Session, topic: str, encoding: Encoding, *, as_new: bool) -> LoadChecks:
    """Return the checks of a load. Only whole records and whole files bring schema ids of their own."""
    has_ids = encoding.is_json or encoding.is_raw
    id_parts = [flags.part for flags in encoding.schemas if has_ids and not flags.is_given]
    return LoadChecks(session, topic, as_new=as_new, id_parts=id_parts, has_masks=has_masks(session))


def load_work(topic: str, consequences: Sequence[Consequence]) -> RecordWork:
    return RecordWork("record.produce", f"write records to topic {topic}", {"topic": topic}, tuple(consequences))


class PermittedLoad(NamedTuple):
    """`is_whole`: the checks have seen the whole input. `permit` decides about the records that they have not seen."""

    session: Session
    checks: LoadChecks
    is_whole: bool
    permit: Permit

    def begin(self, producer: Producer, options: KeyOptions, on_search: Callable[[int, int], None]) -> Load:
        """Return the load that writes with this opened producer."""
        session, target = self.session, self.checks.target

        def decide(findings: Sequence[Consequence]) -> None:
            producer.flush()
            session.deadline.renew()
            self.permit(session, load_work(target.topic, findings))

        router = KeyRouter(session, producer, options, target.sampled_keys, on_search)
        return Load(producer, router, options.partition, None if self.is_whole else self.checks, decide)


def permit_load(session: Session, checks: LoadChecks, permit: Permit, *, create: bool, is_whole: bool) -> Session:
    """Decide about what the checks have seen, and create a missing topic if that is allowed. Return the session with
    the allowed kinds. Raises Declined."""
    topic, findings = checks.target.topic, wanted_findings(checks, create=create, is_whole=is_whole)
    session.deadline.renew()
    session = permit(session, load_work(topic, findings))
    session.deadline.renew()
    if not checks.target.exists:
        _create(session, topic)
    return session


def wanted_findings(checks: LoadChecks, *, create: bool, is_whole: bool) -> list[Consequence]:
    """Return the findings of the checks, without the missing topic if it is to be created."""
    return [entry for entry in checks.findings(is_whole=is_whole) if not (create and entry.kind == TOPIC_MISSING)]


def _create(session: Session, topic: str) -> None:
    """Create the topic as an ordinary change, so that the site's rules and the journal apply."""
    from logctl.admin.runner import Confirmation, Origin, plan_change
    from logctl.admin.topics.changes import CreateTopic

    run = plan_change(session, CreateTopic(topic, if_not_exists=True), Origin("logctl record produce"))
    if run.plan.steps:
        for _ in run.events(Confirmation(yes=True)):
            pass
        session.front_end.note(f"created topic {topic}")
    session.deadline.renew()
