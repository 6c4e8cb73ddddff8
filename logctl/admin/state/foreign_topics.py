"""Reads the topic files of other tools: Strimzi's KafkaTopic resources, and topicctl's topic configs."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from decimal import Decimal
from difflib import get_close_matches
from typing import Final

from logctl.admin.changes.documents import Value
from logctl.admin.listings.wording import join_names
from logctl.admin.state.declared_topic import DeclaredTopic, declared_setting

STRIMZI: Final = "strimzi"
TOPICCTL: Final = "topicctl"
_STRIMZI_SPEC: Final = ("topicName", "partitions", "replicas", "config")
_SKIPPING_ANNOTATIONS: Final = {"strimzi.io/managed": "false", "strimzi.io/pause-reconciliation": "true"}
_TOPICCTL_META: Final = ("name", "cluster", "region", "environment", "description", "labels", "consumers")
_TOPICCTL_SPEC: Final = ("partitions", "replicationFactor", "retentionMinutes", "settings", "placement", "migration")
_PLACEMENT: Final = ("strategy", "picker", "staticAssignments", "staticRackAssignments")
_VARIABLE: Final = re.compile(r"\$\{(\w+)\}|\$(\w+)")
_FLOAT: Final = re.compile(r"-?\d+(\.\d+)?[eE][-+]?\d\d?|-?\d+\.0+")


def tool_of(document: Value) -> str | None:
    """Return the tool whose format the document has, which is also its owner; None for a state file."""
    names = document.pairs().keys()
    if "owner" in names:
        return None
    if names & {"apiVersion", "kind"} or _is_kustomization(document):
        return STRIMZI
    return TOPICCTL if "meta" in names else None


def _is_kustomization(document: Value) -> bool:
    """Return whether the document is Kustomize's own file, in which `apiVersion` and `kind` are optional."""
    return os.path.basename(document.file) in ("kustomization.yaml", "kustomization.yml", "Kustomization")


class ForeignTopics:
    """Reads the documents of one command, and collects what logctl does not carry out."""

    def __init__(self) -> None:
        self._omissions: dict[str, list[str]] = {}
        self._clusters: dict[tuple[str, str], tuple[str, str]] = {}

    @property
    def warnings(self) -> tuple[str, ...]:
        return tuple(f"{join_names(positions)}: {sentence}" for sentence, positions in self._omissions.items())

    def read(self, document: Value) -> Iterator[tuple[DeclaredTopic, Value]]:
        """Yield each topic of a document with its position. Raises UsageError."""
        read = self._strimzi if tool_of(document) == STRIMZI else self._topicctl
        for topic, position in read(document):
            if topic.name.startswith("__"):
                self._omit(position, f"topic {topic.name} is skipped: the prefix __ marks an internal topic")
                yield topic._replace(is_skipped=True), position
            else:
                yield topic, position

    def _omit(self, position: Value, sentence: str) -> None:
        self._omissions.setdefault(sentence, []).append(position.where)

    def _require_one_cluster(self, tool: str, fields: Mapping[str, Value], *names: str) -> None:
        for name in (name for name in names if name in fields):
            text = fields[name].value_text()
            first, where = self._clusters.setdefault((tool, name), (text, fields[name].where))
            if text != first:
                message = f"the topics are meant for different clusters: {text} here, and {first} in {where}"
                raise fields[name].wrong(message, "apply the topics of one cluster at a time")

    def _strimzi(self, resource: Value) -> Iterator[tuple[DeclaredTopic, Value]]:
        if _is_kustomization(resource):
            self._omit(resource, "the Kustomization is not applied; for its patches, apply `kubectl kustomize` output")
            return
        fields = resource.fields(resource.pairs(), required=("apiVersion", "kind"))
        kind, version = fields["kind"].text(), fields["apiVersion"].text()
        if kind in ("List", "KafkaTopicList"):
            for entry in fields["items"].each() if "items" in fields else ():
                yield from self._strimzi(entry)
        elif kind == "KafkaTopic" and version.startswith("kafka.strimzi.io/"):
            yield self._kafka_topic(resource), resource
        elif kind != "KafkaTopic" and get_close_matches(kind.lower(), ["kafkatopic"], cutoff=0.9):
            raise fields["kind"].wrong(f"there is no kind {kind!r}", "write `kind: KafkaTopic`")
        else:
            self._omit(resource, f"{kind} of {version} is not applied: logctl reads only Strimzi's KafkaTopic")

    def _kafka_topic(self, resource: Value) -> DeclaredTopic:
        fields = resource.fields(("apiVersion", "kind", "metadata", "spec", "status"), required=("metadata",))
        metadata = fields["metadata"].fields(fields["metadata"].pairs(), required=("name",))
        spec = fields["spec"].fields(_STRIMZI_SPEC) if "spec" in fields else {}
        name = spec.get("topicName", metadata["name"]).text()
        self._require_one_cluster(STRIMZI, metadata | _pairs(metadata, "labels"), "namespace", "strimzi.io/cluster")
        reasons = [
            f"the annotation {key} is {value.text()}"
            for key, value in _pairs(metadata, "annotations").items()
            if key in _SKIPPING_ANNOTATIONS and value.value_text().lower() == _SKIPPING_ANNOTATIONS[key]
        ]
        if "deletionTimestamp" in metadata:
            reasons.append("the resource has a deletionTimestamp")
        if reasons:
            self._omit(resource, f"this declaration of topic {name} is skipped: {reasons[0]}")
            return DeclaredTopic(name, is_skipped=True)
        return DeclaredTopic(name, _count(spec, "partitions"), _count(spec, "replicas"), _settings(spec, "config"))

    def _topicctl(self, document: Value) -> Iterator[tuple[DeclaredTopic, Value]]:
        fields = document.fields(("meta", "spec"), required=("meta", "spec"))
        if other := fields["spec"].pairs().keys() & {"bootstrapAddrs", "acls"}:
            self._omit(document, f"spec.{min(other)} is not applied: logctl reads only topicctl's topic files")
            return
        meta, spec = fields["meta"].fields(_TOPICCTL_META, required=("name",)), fields["spec"].fields(_TOPICCTL_SPEC)
        for value in (meta["name"], fields["spec"]):
            _expand_variables(value)
        self._require_one_cluster(TOPICCTL, meta, "cluster", "environment", "region")
        configs = _settings(spec, "settings")
        if minutes := _count(spec, "retentionMinutes", least=0):
            if "retention.ms" in configs:
                raise spec["retentionMinutes"].wrong("`settings` also has retention.ms", "remove one of the two")
            configs["retention.ms"] = str(minutes * 60_000)
        for name, value in (spec["placement"].fields(_PLACEMENT) if "placement" in spec else {}).items():
            if name != "strategy" or value.text() != "any":
                self._omit(value, f"{value.path} is not applied; place replicas with `logctl reassign`")
        migration = spec["migration"].fields(("throttleMB", "partitionBatchSize")) if "migration" in spec else {}
        throttle_mb, batch = (_count(migration, name, least=0) for name in ("throttleMB", "partitionBatchSize"))
        counts = _count(spec, "partitions"), _count(spec, "replicationFactor")
        yield DeclaredTopic(meta["name"].text(), *counts, configs, throttle_mb and throttle_mb * 10**6, batch), document


def _pairs(fields: Mapping[str, Value], name: str) -> dict[str, Value]:
    return fields[name].pairs() if name in fields else {}


def _count(fields: Mapping[str, Value], name: str, least: int = 1) -> int | None:
    return fields[name].whole(least) if name in fields else None


def _settings(fields: Mapping[str, Value], section: str) -> dict[str, str]:
    return {
        name: declared_setting(name, _setting_text(value), value) for name, value in _pairs(fields, section).items()
    }


def _setting_text(value: Value) -> str:
    """Join a list with commas, as both tools do, and write out a number such as Helm's 6.048e+08."""
    if value.is_list:
        return ",".join(map(_setting_text, value.each()))
    text = value.value_text()
    return f"{Decimal(text).normalize():f}" if _FLOAT.fullmatch(text) and not value.node.is_text else text


def _expand_variables(value: Value) -> None:
    """Replace $NAME and ${NAME} from the environment, as topicctl does, but refuse a variable without a value."""

    def variable(match: re.Match[str]) -> str:
        name = match[1] or match[2]
        if not os.environ.get(name):
            raise value.wrong(f"the environment variable {name} has no value", f"set {name}, as for topicctl")
        return os.environ[name]

    if value.is_mapping or value.is_list:
        for entry in value.each() if value.is_list else value.pairs().values():
            _expand_variables(entry)
    else:
        value.node.value = _VARIABLE.sub(variable, value.node.value)
