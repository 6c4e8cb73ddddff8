"""A request at which a running broker closes the connection is named; other broken connections are retried."""

import pytest
from support.fakes.scripted import ScriptedCluster

from logctl.client.connection.client import Client, ClosesAtRequest, Lost, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire.messages.delete_groups import DeleteGroupsRequest
from logctl.wire.messages.describe_groups import DescribeGroupsRequest
from logctl.wire.messages.list_groups import ListGroupsRequest, ListGroupsResponse


def close(request, version):
    return None


@pytest.fixture
def broker():
    with ScriptedCluster() as scripted:
        yield scripted.brokers[1]


@pytest.fixture
def client(broker):
    with Client(parse_addresses(broker.bootstrap)) as client:
        yield client


def test_the_request_and_the_broker_are_named_without_further_retries(broker, client):
    broker.answer("ListGroups", close)
    with pytest.raises(ClosesAtRequest, match=f"{broker.bootstrap}: .* closes the connection at the ListGroups"):
        Cluster(client).ask(ListGroupsRequest(), Deadline(30))
    assert broker.count("ListGroups") == 3


@pytest.mark.parametrize("closings", [1, 2])
def test_a_connection_that_breaks_by_chance_is_replaced(broker, client, closings):
    broker.answer("ListGroups", lambda *_: ListGroupsResponse() if broker.count("ListGroups") > closings else None)
    assert Cluster(client).ask(ListGroupsRequest(), Deadline(30)).groups == []


@pytest.mark.parametrize("api", ["ApiVersions", "Metadata"])
@pytest.mark.parametrize("closings", [1, 2, 3])
def test_a_broker_that_stops_serving_is_only_lost(broker, client, api, closings):
    def stop(request, version):
        if broker.count("ListGroups") == closings:
            broker.answer(api, close)

    broker.answer("ListGroups", stop)
    with pytest.raises(Lost) as caught:
        client.ask(client.bootstrap[0], ListGroupsRequest(), Deadline(30))
    assert type(caught.value) is Lost


def test_a_lookup_behind_the_request_is_answered(broker, client):
    broker.answer("DescribeGroups", close)
    broker.answer("ListGroups", lambda *_: ListGroupsResponse())
    [address] = client.bootstrap
    requests = {"first": (address, DescribeGroupsRequest(groups=["g"])), "second": (address, ListGroupsRequest())}
    answers, missing = client.scatter(requests, Deadline(30))
    assert (list(answers), type(missing["first"])) == (["second"], ClosesAtRequest)


def test_a_change_is_not_repeated(broker, client):
    broker.answer("DeleteGroups", close)
    with pytest.raises(Lost):
        client.ask(client.bootstrap[0], DeleteGroupsRequest(["g"]), Deadline(30))
    assert broker.count("DeleteGroups") == 1
