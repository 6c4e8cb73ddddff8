"""Reads the files of other tools: Strimzi's KafkaTopic and KafkaUser resources, and topicctl's topic configs."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable, Iterator, Mapping
from decimal import Decimal
from difflib import get_close_matches
from pathlib import Path
from typing import Final

from logctl.admin.acls.rules import Rule
from logctl.admin.changes.documents import DOCUMENT_SUFFIXES, Value
from logctl.admin.listings.wording import join_names
from logctl.admin.quotas.quotas import Quota
from logctl.admin.state.declared_topic import DeclaredTopic, declared_setting
from logctl.admin.state.strimzi_users import USERS_OPTION, KafkaUser, KafkaUsers, declared_access
from logctl.common.advice import Command
from logctl.common.errors import UsageError

STRIMZI: Final = "strimzi"
TOPICCTL: Final = "topicctl"
_STRIMZI_SPEC: Final = ("topicName", "partitions", "replicas", "config")
_PAUSED: Final = {"strimzi.io/pause-reconciliation": "true"}
_SKIPPING_ANNOTATIONS: Final = {"topic": {"strimzi.io/managed": "false", **_PAUSED}, "user": _PAUSED}
_KUBERNETES_NAME: Final = re.compile(r"[a-z0-9]([-a-z0-9.]*[a-z0-9])?")
_TOPICCTL_META: Final = ("name", "cluster", "region", "environment", "description", "labels", "consumers")
_TOPICCTL_SPEC: Final = ("partitions", "replicationFactor", "retentionMinutes", "settings", "placement", "migration")
_PLACEMENT: Final = ("strategy", "picker", "staticAssignments", "staticRackAssignments")
_VARIABLE: Final = re.compile(r"\$\{(\w+)\}|\$(\w+)")
_FLOAT: Final = re.compile(r"-?\d+(\.\d+)?[eE][-+]?\d\d?|-?\d+\.0+")

Declarations = Iterator[tuple[DeclaredTopic | Rule | Quota, Value]]


def tool_of(document: Value) -> str | None:
    """Return the tool whose format the document has, which is also its owner; None for a state file."""
    names = document.pairs().keys()
    if "owner" in names:
        return None
    if names & {"apiVersion", "kind"} or _is_kustomization(document):
        return STRIMZI
    return TOPICCTL if "meta" in names else None


def _unread_format(tool: str) -> str:
    export = Command(t"state export --owner NAME")
    return f"logctl does not read the files of {tool}, but {export} writes a state file of what the cluster has"


def refuse_terraform(paths: Iterable[str]) -> None:
    """Raise UsageError for a file of Terraform, and for a folder that has such files and no state file."""
    for path in map(Path, paths):
        suffixes = {file.suffix.lower() for file in path.glob("*")} if path.is_dir() else {path.suffix.lower()}
        if suffixes & {".tf", ".tofu", ".tfstate"} and suffixes.isdisjoint(DOCUMENT_SUFFIXES):
            raise UsageError(f"{path}: {_unread_format('Terraform')}")


def refuse_kafka_gitops(document: Value) -> None:
    """Raise UsageError for a document without an owner that has the sections of kafka-gitops."""
    fields = document.pairs()
    has_named_topics = "topics" in fields and fields["topics"].is_mapping
    if "owner" not in fields and (has_named_topics or fields.keys() & {"services", "customServiceAcls"}):
        raise UsageError(f"{document.where}: {_unread_format('kafka-gitops')}")


def _is_kustomization(document: Value) -> bool:
    """Return whether the document is Kustomize's own file, in which `apiVersion` and `kind` are optional."""
    return os.path.basename(document.file) in ("kustomization.yaml", "kustomization.yml", "Kustomization")


class ForeignTopics:
    """Reads the documents of one command, and collects what logctl does not carry out."""

    def __init__(self, *, reads_users: bool = False) -> None:
        self.users: dict[tuple[str, str], KafkaUser] = {}
        self._kinds = ("KafkaTopic", "KafkaUser") if reads_users else ("KafkaTopic",)
        self._has_unread_users = False
        self._omissions: dict[str, list[str]] = {}
        self._clusters: dict[tuple[str, str], tuple[str, str]] = {}

    @property
    def warnings(self) -> tuple[str, ...]:
        return tuple(f"{join_names(positions)}: {sentence}" for sentence, positions in self._omissions.items())

    @property
    def remark(self) -> str:
        """What a plan without steps says about the omissions."""
        advice = f" ({USERS_OPTION} reads the KafkaUser documents)" if self._has_unread_users else ""
        return f"parts of the files were skipped{advice}" if self._omissions else ""

    def read(self, document: Value) -> Declarations:
        """Yield each topic, ACL and quota of a document with its position. Raises UsageError."""
        read = self._strimzi if tool_of(document) == STRIMZI else self._topicctl
        for wanted, position in read(document):
            if isinstance(wanted, DeclaredTopic) and wanted.name.startswith("__"):
                self._omit(position, f"topic {wanted.name} is skipped: the prefix __ marks an internal topic")
                yield wanted._replace(is_skipped=True), position
            else:
                yield wanted, position

    def _omit(self, position: Value, sentence: str) -> None:
        self._omissions.setdefault(sentence, []).append(position.where)

    def _require_one_cluster(self, tool: str, fields: Mapping[str, Value], *names: str) -> None:
        for name in (name for name in names if name in fields):
            text = fields[name].value_text()
            first, where = self._clusters.setdefault((tool, name), (text, fields[name].where))
            if text != first:
                message = f"the resources are meant for different clusters: {text} here, and {first} in {where}"
                raise fields[name].wrong(message, "apply the resources of one cluster at a time")

    def _strimzi(self, resource: Value) -> Declarations:
        if _is_kustomization(resource):
            self._omit(resource, "the Kustomization is not applied; for its patches, apply `kubectl kustomize` output")
            return
        fields = resource.fields(resource.pairs(), required=("apiVersion", "kind"))
        kind, version = fields["kind"].text(), fields["apiVersion"].text()
        is_strimzi = version.startswith("kafka.strimzi.io/")
        if kind == "List" or (kind in (f"{name}List" for name in self._kinds) and (is_strimzi or "/" not in version)):
            for entry in fields["items"].each() if "items" in fields else ():
                yield from self._strimzi(entry)
        elif kind in self._kinds and is_strimzi:
            yield from self._kafka_user(resource) if kind == "KafkaUser" else [(self._kafka_topic(resource), resource)]
        elif kind in ("KafkaUser", "KafkaUserList") and is_strimzi:
            self._has_unread_users = True
            self._omit(resource, f"{kind} of {version} is not applied: add {USERS_OPTION} for its ACLs and quotas")
        elif "jikkou" in version:
            self._omit(resource, _unread_format("jikkou"))
        else:
            for name in self._kinds:
                if kind != name and get_close_matches(kind.lower(), [name.lower()], cutoff=0.9):
                    raise fields["kind"].wrong(f"there is no kind {kind!r}", f"write `kind: {name}`")
            kinds = " and ".join(self._kinds)
            self._omit(resource, f"{kind} of {version} is not applied: logctl reads only Strimzi's {kinds}")

    def _metadata_and_spec(self, resource: Value) -> tuple[dict[str, Value], Value | None]:
        fields = resource.fields(("apiVersion", "kind", "metadata", "spec", "status"), required=("metadata",))
        metadata = fields["metadata"].fields(fields["metadata"].pairs(), required=("name",))
        self._require_one_cluster(STRIMZI, metadata | _pairs(metadata, "labels"), "namespace", "strimzi.io/cluster")
        return metadata, fields.get("spec")

    def _skips(self, resource: Value, metadata: Mapping[str, Value], noun: str, name: str) -> bool:
        """Return whether Strimzi would not apply the resource, and note the reason."""
        skipping = _SKIPPING_ANNOTATIONS[noun]
        reasons = [
            f"the annotation {key} is {value.text()}"
            for key, value in _pairs(metadata, "annotations").items()
            if key in skipping and value.value_text().lower() == skipping[key]
        ]
        if "deletionTimestamp" in metadata:
            reasons.append("the resource has a deletionTimestamp")
        if reasons:
            self._omit(resource, f"this declaration of {noun} {name} is skipped: {reasons[0]}")
        return bool(reasons)

    def _kafka_topic(self, resource: Value) -> DeclaredTopic:
        metadata, section = self._metadata_and_spec(resource)
        spec = section.fields(_STRIMZI_SPEC) if section else {}
        name = spec.get("topicName", metadata["name"]).text()
        if self._skips(resource, metadata, "topic", name):
            return DeclaredTopic(name, is_skipped=True)
        return DeclaredTopic(name, _count(spec, "partitions"), _count(spec, "replicas"), _settings(spec, "config"))

    def _kafka_user(self, resource: Value) -> Declarations:
        metadata, spec = self._metadata_and_spec(resource)
        if not _KUBERNETES_NAME.fullmatch(name := metadata["name"].text()):
            hint = "use lower-case letters, digits, '-' and '.'"
            raise metadata["name"].wrong(f"{name!r} is not a valid name of a KafkaUser", hint)
        if first := self.users.get(("users", name)):
            raise resource.wrong(f"KafkaUser {name} is declared twice; first in {first.where}")
        user = KafkaUser(name, resource.where, self._skips(resource, metadata, "user", name))
        self.users |= dict.fromkeys(user.resource_keys(), user)
        if spec and not user.is_skipped:
            yield from declared_access(name, spec, self._omit)

    def _topicctl(self, document: Value) -> Declarations:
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


def unread_users(documents: Iterable[Value]) -> KafkaUsers:
    """Return the KafkaUsers of documents that are not applied, as skipped. Raises UsageError for an invalid one."""
    reader = ForeignTopics(reads_users=True)
    try:
        for document in filter(tool_of, documents):
            list(reader.read(document))
    except UsageError as error:
        hint = "--delete could delete the access of this file's users: repair the file, or name the files to apply"
        raise UsageError(error.message, hint) from error
    return {key: user._replace(is_skipped=True) for key, user in reader.users.items()}


def file_matches(file: str, pattern: str) -> bool:
    """Return whether the readable part of a file contains a match of the regular expression."""
    try:
        data = Path(file).read_bytes()
    except OSError:
        return False
    return bool(re.search(pattern, data.decode(json.detect_encoding(data), "replace")))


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
