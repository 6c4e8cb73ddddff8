"""A converter that cannot use the schema registry has not met a bad record."""

from unittest.mock import Mock

import pytest

from logctl.services.connect.admin.failed_record import record_failure
from logctl.services.connect.admin.status import FAILED, Connector, Instance

REST = "io.confluent.kafka.schemaregistry.client.rest"


def sink(cause: str) -> Connector:
    trace = (
        "org.apache.kafka.connect.errors.ConnectException: Tolerance exceeded in error handler\n"
        f"Caused by: {cause}\n\tat {REST}.RestService.sendHttpRequest(RestService.java:308)"
    )
    settings = {"topics": "t", "value.converter.schema.registry.url": "http://ann:hunter22@old:8081"}
    return Connector("out", "sink", settings, tasks=(Instance(0, FAILED, trace=trace),))


@pytest.mark.parametrize(
    "cause",
    [
        "java.net.ConnectException: Connection refused",
        "java.net.SocketTimeoutException: Read timed out",
        *(f"{REST}.exceptions.RestClientException: No; error code: {code}" for code in (401, 40301, 404, 503, 50001)),
    ],
)
def test_a_failure_of_the_registry_names_the_registry_and_no_record(cause):
    connector = sink(cause)
    assert record_failure(Mock(), connector, 1) is None
    assert ("old:8081" in connector.cause, "hunter22" in connector.cause) == (True, False)


def test_an_unknown_schema_id_is_a_bad_record():
    assert record_failure(Mock(), sink(f"{REST}.exceptions.RestClientException: Not found; error code: 40403"), 1)
