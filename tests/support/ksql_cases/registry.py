"""A schema registry in memory, with the schemas that a case declares."""

import collections
import itertools
import re

from support.ksql_cases.cases import dumps

from logctl.admin.records import schemas as record_schemas
from logctl.schemas.registry_client import RegisteredVersion, SchemaReference, SchemaSource
from logctl.services.sql.admin.registry_schemas import _RegistrySchemas

SCHEMA_TYPES = {"AVRO": "AVRO", "PROTOBUF": "PROTOBUF", "JSON_SR": "JSON", "JSON": "JSON"}


class Registry:
    def __init__(self):
        self.sources, self.subjects = {}, collections.defaultdict(list)
        self.written_by_logctl = set()

    def add(self, subject, source, number=None):
        """`number`: the id that the case gives the schema."""
        number = number or next((n for n, known in self.sources.items() if known == source), None)
        number = number or next(n for n in itertools.count(1) if n not in self.sources)
        self.sources[number] = source
        if number not in self.subjects[subject]:
            self.subjects[subject].append(number)
        return number

    def register(self, subject, source):
        is_new = source not in self.sources.values()
        number = self.add(subject, source)
        self.written_by_logctl |= {number} if is_new else set()
        return number

    def schema(self, number, **_):
        return self.sources.get(number)

    def version(self, subject, version=-1, **_):
        ids = self.subjects[subject]
        return RegisteredVersion(subject, len(ids), ids[-1], self.sources[ids[-1]]) if ids else None

    def for_logctl(self):
        schemas = _RegistrySchemas(None, {}, True)
        schemas._schemas._service = object()
        schemas._schemas._ask = lambda request: request(self)
        return schemas

    def message_class(self, number, indexes=b"\0"):
        return record_schemas._of_id(self, number).codec.indexed_class(indexes)[0]


def named_id(case, topic, part):
    """Return the id that the topic's statement expects, if the case gives its schemas no ids."""
    if any(key.endswith("SchemaId") for other in case["topics"] for key in other):
        return None
    for text in case["statements"]:
        name = re.search(r"(?i)kafka_topic *= *'(.*?)'", text) or re.match(r"(?i)CREATE \w+ (\w+)", text)
        number = re.search(rf"(?i){part}_schema_id *= *'?(\d+)", text)
        if name and number and name[1] == topic["name"]:
            return int(number[1])
    return None


def register_topics(case, registry):
    text = " ".join(case["statements"]).upper()
    for topic in case.get("topics", ()):
        for part in ("key", "value"):
            schema = topic.get(f"{part}Schema")
            if schema is None:
                continue
            named = str(topic.get(f"{part}Format") or ("JSON" if "JSON_SR" in text else "AVRO")).upper()
            if named not in SCHEMA_TYPES:
                continue
            references = []
            for reference in topic.get(f"{part}SchemaReferences", ()):
                body = reference["schema"] if isinstance(reference["schema"], str) else dumps(reference["schema"])
                registry.add(reference["name"], SchemaSource(SCHEMA_TYPES[reference["format"]], body))
                references.append(SchemaReference(reference["name"], reference["name"], 1))
            body = schema if named == "PROTOBUF" else dumps(schema)
            source = SchemaSource(SCHEMA_TYPES[named], body, tuple(references))
            registry.add(f"{topic['name']}-{part}", source, topic.get(f"{part}SchemaId") or named_id(case, topic, part))
