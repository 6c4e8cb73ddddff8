"""What a cluster lacks is one sentence."""

from __future__ import annotations

import re

import pytest
from support.fakes.scripted import ScriptedCluster

from logctl.client.capabilities import CAPABILITIES, compared, lacking, need, offers
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire.api import BY_NAME


def test_every_api_is_in_the_table_once() -> None:
    assert list(CAPABILITIES) == [name for name, api in BY_NAME.items() if api.key < 20_000], "those of Apache Kafka"
    assert len(CAPABILITIES) == 91
    for api, capability in CAPABILITIES.items():
        assert re.fullmatch(r"\d\.\d+(\.\d)?", capability.since), api
        assert capability.called[0].islower(), api


@pytest.mark.parametrize(
    ("since", "apis"),
    [
        ("0.11", ("DescribeConfigs", "DeleteRecords", "WriteTxnMarkers")),
        ("3.0", ("InitProducerId", "CreatePartitions", "ElectLeaders", "AlterPartitionReassignments")),
        ("3.2", ("DescribeAcls", "CreateAcls", "DeleteAcls")),
        ("3.5", ("DescribeUserScramCredentials", "AlterUserScramCredentials")),
        ("3.6", ("CreateDelegationToken", "DescribeDelegationToken")),
    ],
)
def test_the_release_is_the_one_that_clusters_without_zookeeper_need(since: str, apis: tuple[str, ...]) -> None:
    assert {CAPABILITIES[api].since for api in apis} == {since}


def test_a_missing_api_is_reported_with_the_release_that_has_it() -> None:
    with ScriptedCluster() as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        cluster = Cluster(client)
        need(cluster, "Metadata", Deadline(10))
        with pytest.raises(NotOffered) as refused:
            need(cluster, "DescribeQuorum", Deadline(10))
    assert refused.value.message == (
        "this cluster does not offer DescribeQuorum (API key 55), which was added in Apache Kafka 2.8"
    )


@pytest.mark.parametrize(
    ("offered", "hint"),
    [
        ((9, 11), "upgrade logctl: a newer release may support the cluster's versions of the DeleteTopics API"),
        ((0, 0), "the cluster is too old: it offers no version of the DeleteTopics API that logctl supports"),
    ],
)
def test_incompatible_versions_are_reported(offered: tuple[int, int], hint: str) -> None:
    with ScriptedCluster() as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        scripted.brokers[1].versions["DeleteTopics"] = offered
        with pytest.raises(NotOffered, match="in versions") as refused:
            need(Cluster(client), "DeleteTopics", Deadline(10))
    assert refused.value.hint == hint


def test_brokers_that_differ_are_named() -> None:
    metadata, elections = BY_NAME["Metadata"].key, BY_NAME["ElectLeaders"].key
    found = {one.api: one for one in offers({1: {metadata: (0, 9), elections: (0, 2)}, 2: {metadata: (1, 13)}})}
    assert found["Metadata"].versions == (1, 9)
    assert found["Metadata"].sentence == "the cluster offers the Metadata API to list brokers, topics and leaders"
    assert found["ElectLeaders"].sentence == (
        "the cluster offers the ElectLeaders API to elect leaders of partitions, but not on broker 2"
    )
    assert found["OffsetDelete"].sentence == (
        "the cluster does not offer the OffsetDelete API to delete a group's offsets of a topic "
        "(added in Apache Kafka 2.4)"
    )
    assert "Vote" not in found


def test_versions_are_compared_broker_by_broker() -> None:
    found = {one.key: one for one in compared({1: {3: (0, 9), 43: (0, 2), 999: (0, 1)}, 2: {3: (1, 13)}})}
    assert (found[3].name, found[3].common, found[3].used, found[3].differs) == ("Metadata", (1, 9), 9, True)
    assert (found[43].common, found[43].used, found[43].ranges[2]) == ((None, None), None, (None, None))
    assert found[999].name == "(API key 999, unknown to logctl)"


def test_an_api_older_than_kraft_is_not_called_new():
    assert lacking("DescribeAcls").message.endswith("which Apache Kafka offers (in KRaft mode since 3.2)")
