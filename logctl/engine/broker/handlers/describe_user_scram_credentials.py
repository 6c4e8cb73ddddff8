"""DescribeUserScramCredentials (50), version 0: who can log in by SCRAM, with which mechanisms and iterations.

A user without a password is RESOURCE_NOT_FOUND, one who is named twice DUPLICATE_RESOURCE.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from logctl.engine.broker.request import Request
from logctl.engine.controller.scram_credentials import credentials
from logctl.wire import errors
from logctl.wire.messages.describe_user_scram_credentials import (
    CredentialInfo,
    DescribeUserScramCredentialsRequest,
    DescribeUserScramCredentialsResponse,
    DescribeUserScramCredentialsResult,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 50
VERSIONS = (0, 0)


def handle(
    broker: Broker, request: Request[DescribeUserScramCredentialsRequest], now_ms: int
) -> DescribeUserScramCredentialsResponse:
    known: dict[str, list[CredentialInfo]] = {}
    for one in credentials(broker.image):
        known.setdefault(one.name, []).append(CredentialInfo(one.mechanism, one.iterations))
    times = Counter(user.name for user in request.body.users or ()) or Counter(known.keys())
    results = [_result(name, count, known.get(name, [])) for name, count in times.items()]
    return DescribeUserScramCredentialsResponse(error_message=None, results=results)


def _result(name: str, times: int, found: list[CredentialInfo]) -> DescribeUserScramCredentialsResult:
    if times > 1:
        message = f"Cannot describe SCRAM credentials for the same user twice in a single request: {name}"
        return DescribeUserScramCredentialsResult(name, errors.DUPLICATE_RESOURCE, message)
    if not found:
        message = f"Attempt to describe a user credential that does not exist: {name}"
        return DescribeUserScramCredentialsResult(name, errors.RESOURCE_NOT_FOUND, message)
    return DescribeUserScramCredentialsResult(name, errors.NONE, None, found)
