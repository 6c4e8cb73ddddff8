"""The checks of brokers, racks and the quorum. Pure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.config_values import is_true
from logctl.admin.health import checks as health
from logctl.admin.health.causes.balance import balance_causes
from logctl.admin.health.causes.brokers import down_brokers
from logctl.admin.health.causes.evidence import Unexplained, finding_text, severity_of
from logctl.admin.health.causes.findings import certificate_causes, throttle_causes
from logctl.admin.health.causes.model import brokers_text, change_remedy
from logctl.admin.health.findings import HealthFinding
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.nodes import shared_settings
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.admin.nodes.voters import rack_warnings
from logctl.admin.review.facts import SAFE_FACTOR, ReviewFacts
from logctl.admin.review.findings import DEFAULTS, ReviewFinding, finding, of_cause
from logctl.admin.review.remedies import set_on_brokers
from logctl.common.advice import Command

MOST_REPLICAS: Final = 4000
"""The number that Amazon MSK recommends for its largest standard brokers."""
_AUTO_CREATE: Final = "auto.create.topics.enable"
_DEFAULT_FACTOR: Final = "default.replication.factor"
_RESTART: Final = "in the settings of every node, and restart the nodes"


def _of_health(view: ClusterView, *checks: str) -> list[HealthFinding]:
    return [found for found in health.judge(view, checks) if found.obstacle is None]


def racks(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield brokers without a rack, and a rack whose loss stops the quorum. A cluster without any rack may have one
    site, and gets a note."""
    brokers, quorum = facts.view.brokers, facts.view.quorum
    without = sorted(node for node, broker in brokers.items() if not broker.rack)
    is_mixed = 0 < len(without) < len(brokers)
    if is_mixed or (len(without) > 1 and not facts.is_local):
        how = f", as with {Command('node restart NODE -c broker.rack=RACK')}" if facts.evidence.local else ""
        yield finding(
            "warning" if is_mixed else "info",
            "brokers",
            f"{counted(len(without), 'broker')} without a rack",
            f"broker.rack is not set on {brokers_text(without)}, so replicas may share a rack or zone",
            f"set broker.rack and restart each broker{how}",
            without,
        )
    voters = [voter.node_id for voter in quorum.voters] if quorum else []
    for crowded in rack_warnings(voters, brokers):
        rack = crowded.fields["rack"]
        yield finding(
            "warning",
            "quorum",
            f"Rack {rack} holds half of the voters or more",
            crowded.message,
            f"add a voter in another rack with {Command('cluster quorum-add')}, then remove a voter of rack {rack}",
            [voter for voter in voters if voter in brokers and brokers[voter].rack == rack],
            rack=rack,
        )


def quorum_voters(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield what health says about the voters, apart from their racks, which `racks` judges."""
    view = facts.view
    rackless = view._replace(brokers={node: broker._replace(rack=None) for node, broker in view.brokers.items()})
    if view.quorum and (found := _of_health(rackless, "quorum-voters")):
        yield finding(
            "info" if facts.is_local else severity_of(found),
            "quorum",
            "The metadata quorum tolerates fewer failures than it could",
            finding_text(found[0]),
            found[0].hint,
            [voter.node_id for voter in view.quorum.voters],
        ) | {"extent": len(found)}


def topic_defaults(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield the defaults that make unwanted or unreplicated topics. With an authorizer, only clients with the right
    to create topics create them by mistake."""
    if creating := [node for node, value in facts.broker_values(_AUTO_CREATE).items() if is_true(value)]:
        is_open = not (facts.has_authorizer or facts.is_local)
        yield finding(
            "warning" if is_open else "info",
            DEFAULTS,
            "A misspelt name creates a topic",
            f"{_AUTO_CREATE}=true on {brokers_text(creating)}",
            f"unless applications rely on that, set {_AUTO_CREATE}=false {_RESTART}",
            creating,
            set_on_brokers(facts, _AUTO_CREATE, "false"),
            variant=_AUTO_CREATE,
        )
    wanted = min(SAFE_FACTOR, facts.broker_count)
    single = [node for node, value in facts.broker_values(_DEFAULT_FACTOR).items() if value == "1"]
    if single and wanted > 1:
        yield finding(
            "info" if facts.is_local else "warning",
            DEFAULTS,
            "New topics get one replica",
            f"{_DEFAULT_FACTOR}=1 on {brokers_text(single)}",
            f"set {_DEFAULT_FACTOR}={wanted} {_RESTART}",
            single,
            set_on_brokers(facts, _DEFAULT_FACTOR, wanted),
            variant=_DEFAULT_FACTOR,
        )


def differing_settings(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield each setting that differs; only as a note while a broker is down, as in a rollout. The remedy gives all
    brokers the value of the majority, if there is one."""
    shown = {
        broker: {name: config for name, config in configs.items() if config.value is not None}
        for broker, configs in facts.broker_settings.items()
    }
    for setting in shared_settings.differing_settings(shown):
        value, holders = max(setting.brokers.items(), key=lambda entry: len(entry[1]))
        others = sorted(broker for own, brokers in setting.brokers.items() if own != value for broker in brokers)
        yield finding(
            "info" if facts.view.fenced else "warning",
            "brokers",
            f"Brokers disagree on {setting.name}",
            setting.sentence,
            setting.hint,
            others,
            set_on_brokers(facts, setting.name, value) if len(holders) > len(others) else (),
            variant=setting.name,
            brokers={own: list(brokers) for own, brokers in setting.brokers.items()},
        )


def forgotten_throttles(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    for cause in throttle_causes(facts.evidence, Unexplained(_of_health(facts.view, "forgotten-throttles"))):
        hint = f"{cause['hint']}. Keep it if another tool is moving replicas in batches"
        yield of_cause(cause, sorted(facts.view.throttles.topics)) | {"hint": hint}


def uneven_brokers(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    found = _of_health(facts.view, "under-replicated", "no-preferred-leader")
    evidence = facts.evidence._replace(findings=found)
    return map(of_cause, balance_causes(evidence, down_brokers(facts.view), Unexplained(found)))


def many_replicas(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    partitions = (partition for topic in facts.view.topics.values() for partition in topic.partitions)
    counts = Counter(broker for partition in partitions for broker in partition.replicas)
    if over := {broker: count for broker, count in counts.most_common() if count > MOST_REPLICAS}:
        has_room = counts.total() <= MOST_REPLICAS * len(facts.view.brokers)
        yield finding(
            "info",
            "brokers",
            f"{counted(len(over), 'broker')} with more than {MOST_REPLICAS:,} replicas",
            join_names(f"broker {broker} holds {count:,}" for broker, count in over.items()),
            "restarts and failovers take longer; add brokers or delete unused topics, unless the machines are large",
            over,
            [change_remedy("spread the replicas evenly", "reassign execute", balance="replicas")] if has_room else (),
            replicas={str(broker): count for broker, count in over.items()},
        )


def expiring_certificates(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    for cause in certificate_causes(facts.evidence, Unexplained(_of_health(facts.view, "expiring-certificates"))):
        yield of_cause(cause, sorted(facts.view.certificate_days))
