"""Periodic election of preferred leaders (auto.leader.rebalance.enable).

After a failover the remaining brokers have all leaders. Once the others are in sync again, the first replica of each
partition becomes its leader again; at most `MOST_AT_ONCE` at a time, so that clients do not all look for new leaders
in one moment. Partitions without a leader whose topic allows unclean elections get one in the same way.
"""

from __future__ import annotations

from itertools import islice
from typing import Any, Final

from logctl.engine.controller.decision import Controller, Decision
from logctl.engine.controller.election_rules import ElectionRules
from logctl.engine.controller.image import NO_LEADER, Image, PartitionRegistration
from logctl.engine.controller.leader_election import ElectionOptions
from logctl.engine.controller.partition_change_builder import Place, change

MOST_AT_ONCE: Final = 1000


def _places(image: Image) -> Any:
    for topic in image.topics.values():
        for number, partition in topic.partitions.items():
            yield topic, number, partition


def _could_go_back(terms: ElectionRules, partition: PartitionRegistration) -> bool:
    wanted = partition.replicas[0]
    return partition.leader not in (wanted, NO_LEADER) and wanted in partition.isr and terms.may_lead(partition, wanted)


def elect_preferred_leaders(controller: Controller) -> Decision[int]:
    """Elect the preferred replicas that are in sync; the response is their number."""
    terms = ElectionRules(controller)
    wanted = (place for place in _places(terms.image) if _could_go_back(terms, place[2]))
    return _elected(terms, wanted, ElectionOptions.PREFERRED)


def fill_leaderless(controller: Controller) -> Decision[int]:
    """Elect leaders for partitions without one, where the rules allow it; the response is their number."""
    terms = ElectionRules(controller)
    wanted = (place for place in _places(terms.image) if place[2].leader == NO_LEADER)
    return _elected(terms, wanted, ElectionOptions.KEEP)


def _elected(terms: ElectionRules, places: Any, wish: ElectionOptions) -> Decision[int]:
    def one(place: Place) -> Any:
        topic, number, partition = place
        return change(terms, topic, number, partition, wish=wish)

    made = (record for record in map(one, places) if record is not None)
    records = list(islice(made, MOST_AT_ONCE))
    return Decision(records, len(records))
