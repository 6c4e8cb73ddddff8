"""Apache Kafka refuses and allows what tests/unit/engine/broker/test_authorization.py expects of logctl nodes."""

from contextlib import closing, contextmanager

import pytest
from interop.logins.conftest import logged_in
from support.fakes.live_server import Client
from support.generators.permission_cases import ANN, CASES, HOST, REFUSALS, codes_in, request_of, right, situations
from support.waiting import wait_until

from logctl.wire.api import BY_NAME, OWN_KEYS
from logctl.wire.messages.create_acls import AclCreation, CreateAclsRequest
from logctl.wire.messages.delete_acls import DeleteAclsFilter, DeleteAclsRequest
from logctl.wire.messages.describe_acls import DescribeAclsRequest
from logctl.wire.messages.metadata import MetadataRequest, MetadataRequestTopic

pytestmark = [pytest.mark.apache_alone, pytest.mark.xdist_group("logins")]
HERE = {ANN: "User:cat", HOST: "127.0.0.1"}
"""Ann has ACLs of other tests."""
FOR_APACHE = {
    "DeleteTopics": {"timeout_ms": 30_000},  # with 0 it times out before it looks at ACLs
    "DescribeUserScramCredentials": {"users": []},  # with null a refusal is never answered
    "ConsumerGroupHeartbeat": {"rebalance_timeout_ms": -1},  # invalid, so that no member stays for later cases
    "UpdateFeatures": {"validate_only": True},  # later cases need the feature
}


@contextmanager
def permitted(admin, entries):
    def are_listed():
        return [bool(admin.ask(DescribeAclsRequest(*entry), 3).resources) for entry in entries]

    entries = [[HERE.get(field, field) for field in entry] for entry in entries]
    admin.ask(CreateAclsRequest(creations=[AclCreation(*entry) for entry in entries]), 3)
    wait_until(lambda: all(are_listed()), "the ACLs to be applied")
    yield
    admin.ask(DeleteAclsRequest(filters=[DeleteAclsFilter(*entry) for entry in entries]), 3)
    wait_until(lambda: not any(are_listed()), "the ACLs to be deleted")


def orders_id(admin):
    """Some cases delete the topic."""
    request = MetadataRequest(topics=[MetadataRequestTopic(name="orders")], allow_auto_topic_creation=True)
    while (topic := admin.ask(request, 12).topics[0]).error_code:
        pass
    return topic.topic_id


@pytest.mark.parametrize("case", [one for one in CASES if BY_NAME[one.api].key < OWN_KEYS], ids=str)
def test_apache_kafka_needs_the_same_right(apache, case):
    with closing(Client(apache.ports["PLAINTEXT"])) as admin, logged_in(apache.ports["SASL_PLAINTEXT"], "cat") as cat:
        request, refused = request_of(case, orders_id(admin)), {}
        for field, value in FOR_APACHE.get(case.api, {}).items():
            setattr(request, field, value)
        if case.api.startswith("Offset"):
            apache.logctl({}, "group", "reset", "billing", "--topic", "orders", "--to-latest", "-y")
        for name, (_, acls) in situations(case).items():
            with permitted(admin, [*acls, *map(right, case.others)]):
                refused[name] = codes_in(cat.ask(request, case.version)) & REFUSALS
    assert refused == {name: set() if allowed else {case.error} for name, (allowed, _) in situations(case).items()}
