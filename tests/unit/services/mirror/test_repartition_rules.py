"""How repartition topics and Kafka Streams applications are recognised, with names and values of Streams 4.4."""

from __future__ import annotations

import random

import pytest

from logctl.client.admin.repartitions import RepartitionReaders, may_be_repartition
from logctl.services.mirror.admin.streams_applications import is_stream_time

OF_STREAMS = {"cleanup.policy": "delete", "retention.ms": "-1", "segment.bytes": "52428800"}


@pytest.mark.parametrize(
    ("topic", "changed", "expected"),
    [
        ("shop-totals-repartition", {}, True),
        ("shop-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000037-topic", {}, True),
        ("shop-regions-subscription-registration-topic", {}, True),
        ("shop-totals-repartition", {"retention.ms": "3600000"}, True),
        ("shop-totals-repartition", {"retention.ms": "3600000", "segment.bytes": "1073741824"}, False),
        ("shop-totals-repartition", {"cleanup.policy": "compact,delete"}, False),
        ("shop-totals-changelog", {}, False),
        ("repartition", {}, False),
    ],
)
def test_a_repartition_topic_needs_its_name_and_its_settings(topic, changed, expected):
    assert may_be_repartition(topic, OF_STREAMS | changed) is expected


@pytest.mark.parametrize(
    ("offsets", "expected"),
    [({"shop": 10}, True), ({"shop": 9}, False), ({"shop": 12, "audit": 9}, False), ({"sho": 10}, False), ({}, False)],
)
def test_a_purge_needs_the_application_and_every_other_group(offsets, expected):
    assert RepartitionReaders("shop-totals-repartition", offsets).have_purged(10) is expected


def test_only_a_stream_time_marks_an_application():
    assert is_stream_time("AgAAAaLBx8Uj")
    chance = random.Random(1)
    texts = ("".join(chance.choices("abz019+/=ü {", k=chance.randrange(30))) for _ in range(2000))
    assert not any(map(is_stream_time, ("", "AgAA", *texts)))
