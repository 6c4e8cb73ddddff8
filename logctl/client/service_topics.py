"""Recognises the topics that hold a service's state, by their settings and a sample of their records.

Theory of operation
-------------------
A topic is sampled if it is compacted, as all these services require, or has a customary name. It is a service's topic
only if every sampled record has that service's format (`service_records.py`).

An empty topic is an application's, unless both its name and its settings are a service's: then it stays undecided.
So does a topic that cannot be read, and a topic of a vendor's own tools, whose formats are not public.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from enum import Enum
from typing import Final, NamedTuple

from logctl.client.admin.configs import topic_chunks, topic_configs
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.client.service_records import ServiceFormat, customary_format, format_of
from logctl.common.errors import LogctlError

_VENDOR_NAMES: Final = re.compile(r"_confluent[-_].*|__?redpanda[._].*|__amazon_msk_.*")
_POLICY: Final = "cleanup.policy"


class TopicEvidence(Enum):
    RECORDS = "records"
    EMPTY = "empty"
    UNREADABLE = "unreadable"
    VENDOR_NAME = "vendor name"


class RecognisedTopic(NamedTuple):
    """A topic that is a service's (RECORDS), or may be. `format`: that of the records, or else of the name. `error`:
    why the topic is UNREADABLE."""

    evidence: TopicEvidence
    format: ServiceFormat | None = None
    error: LogctlError | None = None

    @property
    def is_certain(self) -> bool:
        return self.evidence is TopicEvidence.RECORDS

    @property
    def has_sign(self) -> bool:
        """Whether more than compaction points to a service."""
        return self.format is not None or self.evidence is TopicEvidence.VENDOR_NAME

    @property
    def reason(self) -> str:
        content = self.format.text if self.format else "a service's state"
        if self.error is not None:
            return f"the topic may hold {content}, and cannot be read to check that ({self.error.message})"
        if self.evidence is TopicEvidence.EMPTY:
            return f"the topic is empty, and has the name and settings of a topic for {content}"
        if self.evidence is TopicEvidence.VENDOR_NAME:
            return "the topic's name is reserved for a vendor's tools, whose record formats logctl does not know"
        return f"the topic holds {content}"


def recognise_topics(cluster: Cluster, topics: Collection[str], deadline: Deadline) -> dict[str, RecognisedTopic]:
    """Return the topics that are, or may be, a service's; all others are an application's, or do not exist. Raises the
    errors of a cluster that does not answer."""
    compacted = _compaction(cluster, topics, deadline)
    vendors = set(filter(_VENDOR_NAMES.fullmatch, compacted))
    recognised = dict.fromkeys(vendors, RecognisedTopic(TopicEvidence.VENDOR_NAME))
    names = sorted(topic for topic in compacted.keys() - vendors if compacted[topic] or customary_format(topic))
    if not names:
        return recognised
    from logctl.client.service_samples import sample_topics  # loads the library for compression

    for topic, partitions, sample in sample_topics(cluster, names, deadline):
        customary = customary_format(topic)
        if isinstance(sample, LogctlError):
            recognised[topic] = RecognisedTopic(TopicEvidence.UNREADABLE, customary, sample)
        elif not sample and customary and compacted[topic] is not False:
            recognised[topic] = RecognisedTopic(TopicEvidence.EMPTY, customary)
        elif sample and (content := format_of(sample, topic, partitions)):
            recognised[topic] = RecognisedTopic(TopicEvidence.RECORDS, content)
    return recognised


def _compaction(cluster: Cluster, topics: Collection[str], deadline: Deadline) -> dict[str, bool | None]:
    """Return for each existing topic whether it is only compacted; None if its settings cannot be read."""
    compacted: dict[str, bool | None] = {}
    for names in topic_chunks(dict.fromkeys(topics, 1)):
        described, refused = topic_configs(cluster, names, deadline, [_POLICY])
        compacted |= dict.fromkeys(refused)
        for topic, entries in described.items():
            compacted[topic] = any((entry.name, entry.value) == (_POLICY, "compact") for entry in entries)
    return compacted
