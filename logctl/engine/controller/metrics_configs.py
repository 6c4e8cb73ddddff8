"""Configs of client metrics subscriptions (KIP-714). They are kept; nothing is asked of clients, because this engine
does not serve telemetry."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.engine.controller.config_types import ConfigDefinition, anything, between, config, parse_in
from logctl.wire import errors
from logctl.wire.errors import WireError

_ATTRIBUTES: Final = ("instance_id", "id", "software_name", "software_version", "source_address", "source_port")


def _matches(patterns: list[str]) -> str | None:
    known = {f"client_{attribute}" for attribute in _ATTRIBUTES}
    strange = [one for one in patterns if "=" not in one or one.partition("=")[0].strip() not in known]
    attributes = ", ".join(sorted(known))
    return f"{strange[0]!r} is not ATTRIBUTE=EXPRESSION, where ATTRIBUTE is one of {attributes}" if strange else None


CATALOGUE: Final[dict[str, ConfigDefinition]] = {
    line.name: line
    for line in (
        config(
            "interval.ms", "int", "300000", between(100, 3_600_000), "",
            "How often clients push the metrics that this client metrics subscription selects.",
        ),
        config(
            "match", "list", "", _matches, "",
            "Clients that this client metrics subscription applies to, as patterns (such as client_id=billing-.*).",
        ),
        config("metrics", "list", "", anything, "", "Name prefixes of the metrics that clients push; * for all."),
    )
}  # fmt: skip


def check_metrics_configs(values: Mapping[str, str]) -> None:
    """Raises WireError INVALID_REQUEST, as Apache does for this kind."""
    for name, text in values.items():
        try:
            parse_in(CATALOGUE, "client metrics", name, text)
        except WireError as refusal:
            raise WireError(errors.INVALID_REQUEST, refusal.message) from None
