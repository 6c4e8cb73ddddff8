"""DescribeBuild (20008), version 0: the version and commit of logctl that this node runs, and since when.

An API of logctl; Apache Kafka has no such request, and its clients ignore the key. Clients seldom reach a controller
listener, so a broker passes the request on to the voter that it names. The answer is then UNSUPPORTED_VERSION if that
voter lacks the API, and BROKER_NOT_AVAILABLE if it does not respond or is no voter.

With a tagged field, the response also has the totals of this node's load. A node without a metrics endpoint
times its requests only until 30 to 60 seconds after the last such request.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.common.build import this_build
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.api_versions import ApiVersionsRequest
from logctl.wire.messages.describe_build import DescribeBuildRequest, DescribeBuildResponse, LoadTotals

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 20008
VERSIONS = (0, 0)

_LANE: Final = "builds"
_TIMEOUT_MS: Final = 1000


def handle(broker: Broker, request: Request[DescribeBuildRequest], now_ms: int) -> Answer:
    voter_id = request.body.voter_id
    if voter_id in (-1, broker.node_id):
        build = this_build()
        return DescribeBuildResponse(
            version=build.version,
            commit=build.commit,
            modified=-1 if build.is_modified is None else int(build.is_modified),
            uptime_ms=broker.clock() - broker.uptime.started_ms,
            stable_ms=broker.clock() - broker.uptime.registered_ms,
            load=_load(broker, now_ms) if request.body.with_load else LoadTotals(),
            closes_topics=True,
            withholds_offsets=True,
        )
    if voter_id not in broker.metadata.voters.voters.ids:
        raise WireError(errors.BROKER_NOT_AVAILABLE)
    versions = ApiVersionsRequest("logctl", this_build().version)
    broker.send_to_node(voter_id, _LANE, versions, partial(_on_versions, broker, request), _TIMEOUT_MS)
    return PARKED


def _load(broker: Broker, now_ms: int) -> LoadTotals:
    totals, table = broker.load_totals() if broker.load_totals else LoadTotals(), broker.clients
    totals.fetched_bytes_per_s = sum(
        rate for client in table.clients.values() for rate in table.rates(client, client.fetched, now_ms).values()
    )
    return totals


def _on_versions(broker: Broker, request: Request[DescribeBuildRequest], response: Any) -> None:
    if response is None or response.error_code:
        _on_build(broker, request, None)
    elif all(offered.api_key != API_KEY for offered in response.api_keys):
        broker.refuse(request, WireError(errors.UNSUPPORTED_VERSION))
    else:
        done = partial(_on_build, broker, request)
        broker.send_to_node(request.body.voter_id, _LANE, DescribeBuildRequest(), done, _TIMEOUT_MS)


def _on_build(broker: Broker, request: Request[DescribeBuildRequest], response: Any) -> None:
    broker.reply(request, response or DescribeBuildResponse(error_code=errors.BROKER_NOT_AVAILABLE))
