"""Defines the statements of a case, and runs its queries in steps."""

import collections
import pathlib
import re
import tempfile
import traceback

import numpy as np
from support.ksql_cases.cases import AdapterGap
from support.ksql_cases.records import decode_record, encode_record, headers_of
from support.ksql_cases.registry import Registry, register_topics
from support.ksql_cases.verdicts import compare

from logctl.common.errors import LogctlError, OperationFailed
from logctl.services.sql.admin import insert_values
from logctl.services.sql.admin.definitions.rules import DefinitionEdit, apply_edit, find_relation
from logctl.services.sql.model.continuous.limits import check_plan
from logctl.services.sql.model.continuous.pipeline import QueryPipeline
from logctl.services.sql.model.database import open_database
from logctl.services.sql.model.definitions import QueryDefinition, SqlDefinitions, plan_of
from logctl.services.sql.model.formats.encoding import RowEncoder
from logctl.services.sql.model.formats.rules import check_formats, check_writable, record_parts
from logctl.services.sql.model.ksql import statements as ksql
from logctl.services.sql.model.ksql.parsing import parse_statement
from logctl.services.sql.model.ksql.planning import plan_query
from logctl.services.sql.model.ksql.relations import declared_relation
from logctl.wire.record_chunk import BinaryColumn, RecordChunk

SESSION_PROPERTIES = {"ksql.persistence.wrap.single.values", "ksql.output.topic.name.prefix"}
"""The properties of a case that change its records or topics. A user would give them with SET."""


def set_properties(case):
    for name in SESSION_PROPERTIES & case.get("properties", {}).keys():
        parse_statement(f"SET '{name}' = '{case['properties'][name]}'")


def define(case, schemas, topics):
    definitions = SqlDefinitions()
    set_properties(case)
    for number, text in enumerate(case["statements"]):
        statement = parse_statement(text)
        if isinstance(statement, ksql.CreateRelation | ksql.CreateAsSelect) and statement.name in definitions.relations:
            if statement.if_not_exists:
                continue
            raise OperationFailed(f"{statement.name} already exists")
        if isinstance(statement, ksql.CreateRelation):
            relation = declared_relation(statement, schemas)
            check_formats(relation)
            apply_edit(definitions, DefinitionEdit((relation,)))
        elif isinstance(statement, ksql.CreateAsSelect | ksql.InsertSelect):
            is_insert = isinstance(statement, ksql.InsertSelect)
            names = (*statement.select.input_names, *([statement.name] if is_insert else ()))
            plan = plan_query(statement, {name: find_relation(definitions, name) for name in names})
            check_plan(plan)
            check_writable(plan.sink)
            for part in record_parts(plan.sink):
                if part.columns and part.options.schema_id is not None:
                    schemas.check_schema_id(part)
            query = QueryDefinition(f"Q{number}", text.strip().rstrip(";"), plan.inputs, plan.sink, {}, {})
            apply_edit(definitions, DefinitionEdit(() if is_insert else (plan.sink,), (query,)))
        elif isinstance(statement, ksql.InsertValues):
            relation = find_relation(definitions, statement.name)
            with insert_values._evaluated(statement, relation) as database:
                records = RowEncoder(relation, schemas).encode(database, insert_values._TABLE)
            topics[relation.topic] += [(r.key, r.value, r[3]) for r in records]
        elif isinstance(statement, ksql.DropStatement):
            if statement.name in definitions.relations or not statement.if_exists:
                relation = find_relation(definitions, statement.name)
                if relation.kind != statement.kind:
                    raise OperationFailed("another kind")
                own = tuple(q.id for q in definitions.writers_of(relation.name) if not q.is_insert)
                apply_edit(definitions, DefinitionEdit(dropped_relations=(relation,), terminated_queries=own))
        else:
            raise AdapterGap(type(statement).__name__)
    return definitions


def steps_of(feed, plan, arrival):
    """Return the chunks of each step by topic. `arrival`: 'single' records; one 'backlog'; or single records 'by time',
    as Kafka Streams takes them from a backlog."""
    offsets, times_ms, timed = collections.Counter(), collections.Counter(), []
    right_first = [relation.topic for relation in reversed(plan.inputs)]
    for topic, (key, value, time_ms), headers in feed:
        numbers = np.zeros(1, np.int32), np.array([offsets[topic]], np.int64), np.array([time_ms], np.int64)
        chunk = RecordChunk(*numbers, *(BinaryColumn.from_list([part]) for part in (key, value, headers)))
        offsets[topic] += 1
        times_ms[topic] = max(times_ms[topic], time_ms)
        timed.append(((times_ms[topic], right_first.index(topic)), topic, chunk))
    if arrival == "backlog":
        return [{name: [chunk for _, topic, chunk in timed if topic == name] for name in offsets}]
    if arrival == "by time":
        timed.sort(key=lambda item: item[0])
    return [{topic: [chunk]} for _, topic, chunk in timed]


def run_query(query, case, registry, schemas, topics, notes):
    plan = plan_of(query)
    relations = {relation.topic: relation for relation in plan.inputs}
    given = {record["topic"] for record in case.get("inputs", ())}
    feed = [
        (r["topic"], encode_record(r, relations[r["topic"]], registry), headers_of(r))
        for r in case.get("inputs", ())
        if r["topic"] in relations
    ]
    feed += [(topic, record, None) for topic in relations if topic not in given for record in topics[topic]]
    partitions, offsets = [(topic, 0) for topic in relations], collections.Counter()
    with tempfile.TemporaryDirectory() as folder, open_database(pathlib.Path(folder), threads=1) as database:
        pipeline = QueryPipeline(database, plan, schemas, created_ms=0)
        for chunks in steps_of(feed, plan, case["arrival"]):
            offsets.update({topic: len(records) for topic, records in chunks.items()})
            read = {(name, 0): offset for name, offset in offsets.items()}  # the next record is not written yet
            database.begin()
            result = pipeline.step(chunks, partitions, partitions, preceding_offsets=read)
            topics[plan.sink.topic] += [(r.key, r.value, r[3]) for r in pipeline.records()]
            database.commit()
            notes += ["late"] * result.late + ["failed row"] * result.failed_rows
            notes += [f"unreadable: {result.first_unreadable.reason}"] if result.unreadable else []


def run_case(case):
    registry, topics, notes = Registry(), collections.defaultdict(list), []
    is_negative = "expectedException" in case
    out = {"id": case["id"], "name": case["name"], "negative": is_negative, "statements": case["statements"]}
    stage = "refused"
    try:
        register_topics(case, registry)
        schemas = registry.for_logctl()
        definitions = define(case, schemas, topics)
        stage = "stops"
        for query in definitions.queries.values():
            run_query(query, case, registry, schemas, topics, notes)
        if is_negative:
            return out | {
                "verdict": "accepted",
                "message": case["expectedException"].get("message", ""),
                "notes": notes,
            }
        relations = {relation.topic: relation for relation in definitions.relations.values()}
        relations |= {query.sink.topic: query.sink for query in definitions.queries.values()}
        verdicts, actual = [], {}
        for topic in dict.fromkeys(r["topic"] for r in case.get("outputs", ())) or [
            q.sink.topic for q in definitions.queries.values()
        ]:
            if topic not in relations:
                if re.search("-(changelog|repartition)$", topic):
                    continue  # an internal topic of Kafka Streams
                verdicts.append("WRONG")
                notes.append(f"no topic {topic}")
                continue
            actual[topic] = [decode_record(*record, relations[topic], registry) for record in topics[topic]]
            wanted = [r for r in case.get("outputs", ()) if r["topic"] == topic]
            verdicts.append(compare(actual[topic], wanted, relations[topic].kind))
        order = ["right", "same table", "other order", "other timestamp", "WRONG"]
        out |= {"verdict": max(verdicts, key=order.index, default="right"), "notes": notes}
        out["types"] = type_differences(case, definitions)
        if out["verdict"] != "right":
            out |= {"actual": actual} | {part: case.get(part) for part in ("inputs", "outputs", "properties")}
        return out
    except AdapterGap as error:
        return out | {"verdict": "adapter gap", "message": str(error)}
    except LogctlError as error:
        return out | {"verdict": stage, "message": re.sub(r"^Line \d+, column \d+: ", "", error.message)}
    except Exception:
        return out | {"verdict": "CRASH", "message": traceback.format_exc(limit=-3)}


def type_differences(case, definitions):
    found = []
    for source in case.get("post", {}).get("sources", ()):
        if "schema" in source and (relation := definitions.relations.get(source["name"])):
            try:
                columns = source["schema"].replace("PRIMARY KEY", "KEY")
                text = f"CREATE STREAM x ({columns}) WITH (KAFKA_TOPIC='x', FORMAT='JSON')"
                wanted = sorted(parse_statement(text).columns, key=lambda column: not column.is_key)
            except LogctlError:
                continue
            if list(relation.columns) != wanted:
                found.append(
                    {
                        "logctl": [c for c in relation.columns if c not in wanted],
                        "wanted": [c for c in wanted if c not in relation.columns],
                    }
                )
    return found
