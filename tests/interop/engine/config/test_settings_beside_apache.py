"""The recorded facts about settings are what Apache Kafka's classes answer."""

from __future__ import annotations

from support.generators.setting_facts import as_lines, ask_apache, stored

FACTS, TOGETHER = stored()


def test_the_facts_are_those_of_apache_kafka() -> None:
    assert as_lines(*ask_apache()) == as_lines(FACTS, TOGETHER)
