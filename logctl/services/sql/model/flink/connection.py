"""The options with which Flink's Kafka connector reaches a cluster."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.services.sql.model.flink.syntax import option_text

_SHADED: Final = "org.apache.flink.kafka.shaded."
"""flink-sql-connector-kafka contains Kafka's client under this prefix."""
_JAAS_SECRET: Final = re.compile(r'(?:password|clientSecret)="((?:[^"\\]|\\.)+)"')
_SHORTEST_SECRET: Final = 4


class FlinkConnection(NamedTuple):
    """`security`: properties of Apache's Java client."""

    bootstrap: str
    security: Mapping[str, str] = {}

    def options(self) -> dict[str, str]:
        properties = {"bootstrap.servers": self.bootstrap, **self.security}
        for name in ("sasl.jaas.config", "sasl.login.callback.handler.class"):
            if properties.get(name, "").startswith("org.apache.kafka."):
                properties[name] = _SHADED + properties[name]
        # Flink prints options a line each, and logs can only be cleaned line by line. Java reads PEM without lines.
        return {f"properties.{name}": value.replace("\n", " ").strip() for name, value in properties.items()}

    @property
    def has_secrets(self) -> bool:
        return "ssl.keystore.key" in self.security or bool(_JAAS_SECRET.search(self._login))

    @property
    def _login(self) -> str:
        return self.security.get("sasl.jaas.config", "")

    def secrets(self) -> set[str]:
        """The forms in which an error of Flink could show a secret."""
        found = {self._login, *_JAAS_SECRET.findall(self._login)}
        found |= {re.sub(r"\\(.)", r"\1", text) for text in found}
        found |= {line for line in self.security.get("ssl.keystore.key", "").splitlines() if "-----" not in line}
        found |= {option_text(text)[1:-1] for text in found}
        return {text for text in found if len(text) >= _SHORTEST_SECRET}
