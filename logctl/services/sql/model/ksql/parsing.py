"""From the text of one statement to its class in `statements`. Anything else is refused, with line and column."""

from __future__ import annotations

import re
from typing import Any, Final, cast

from sqlglot.tokenizer_core import TokenType

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import HeaderColumn, RelationKind, SqlColumn
from logctl.services.sql.model.ksql.properties import take_properties
from logctl.services.sql.model.ksql.refusals import refusal
from logctl.services.sql.model.ksql.script import is_adhoc, split_statements
from logctl.services.sql.model.ksql.select_parser import SelectParser
from logctl.services.sql.model.ksql.statements import (
    AdhocStatement,
    CreateAsSelect,
    CreateRelation,
    DescribeStatement,
    DropStatement,
    InsertSelect,
    InsertValues,
    PrintStatement,
    PushQuery,
    QueryControl,
    SelectClauses,
    SetProperty,
    ShowStatement,
    SqlStatement,
    TextPosition,
)

MAX_STATEMENT_CHARACTERS: Final = 250_000
_STATEMENTS: Final = (
    "SELECT, CREATE, INSERT, SHOW, LIST, DESCRIBE, PRINT, DROP, TERMINATE, PAUSE, RESUME, SET and UNSET"
)
_HEADERS_TYPE: Final = 'STRUCT("KEY" VARCHAR, "VALUE" BLOB)[]'
_CONNECTORS: Final = "Manage connectors with `logctl connector`."
_FUNCTIONS: Final = "docs/reference/ksql.md lists the supported SQL functions."
_VARIABLES: Final = "Write values directly in the SQL statement, without variables."
_TYPES: Final = "Write the full SQL data type in each column definition, instead of a custom type's name."
_OPTIONS: Final = {
    "auto.offset.reset": "from_beginning",
    "cache.max.bytes.buffering": "merges_updates",
    "statestore.cache.max.bytes": "merges_updates",
    "max.task.idle.ms": "idle_wait_ms",
}
_PROPERTIES: Final = f"SET and UNSET accept only the properties {', '.join(map(repr, _OPTIONS))}."
_UNSUPPORTED: Final = {
    "CREATE SOURCE CONNECTOR": _CONNECTORS,
    "CREATE SINK CONNECTOR": _CONNECTORS,
    "CREATE TYPE": _TYPES,
    "CREATE VIEW": "Instead of a view, use CREATE STREAM or CREATE TABLE ... AS SELECT.",
    "CREATE MATERIALIZED VIEW": "Instead of a materialized view, use CREATE TABLE ... AS SELECT.",
    "DROP CONNECTOR": _CONNECTORS,
    "DROP TYPE": _TYPES,
    "DESCRIBE CONNECTOR": _CONNECTORS,
    "DESCRIBE FUNCTION": _FUNCTIONS,
    "DESCRIBE SELECT": "Run the SELECT with LIMIT 0 to see its columns.",
    "SHOW CONNECTORS": _CONNECTORS,
    "SHOW CONNECTOR PLUGINS": _CONNECTORS,
    "SHOW SOURCE CONNECTORS": _CONNECTORS,
    "SHOW SINK CONNECTORS": _CONNECTORS,
    "SHOW FUNCTIONS": _FUNCTIONS,
    "SHOW PROPERTIES": _PROPERTIES,
    "SHOW TYPES": _TYPES,
    "SHOW VARIABLES": _VARIABLES,
    "EXPLAIN": "The command `sql query describe` shows the details of a running query.",
    "ALTER": "To change a stream or table, give its whole definition with CREATE OR REPLACE.",
    "DEFINE": _VARIABLES,
    "UNDEFINE": _VARIABLES,
    "RUN SCRIPT": "Run a file of SQL statements with `logctl sql -f FILE`.",
    "SPOOL": "To save results in a file, redirect the output of `logctl sql`.",
    "ASSERT": "To assert a condition, use a `check` step in a logctl playbook.",
    "UPDATE": "To update a table's row, INSERT a new row with that row's key.",
    "DELETE": "To delete a table's row, produce a tombstone for its key with the command `record produce`.",
}


def parse_statement(text: str) -> SqlStatement:
    """Raises UsageError. Lines count from the start of the text."""
    statements = split_statements(text)
    if not statements:
        raise UsageError("The statement is empty.", f"The supported statements are {_STATEMENTS}.")
    if len(statements) > 1:
        raise UsageError(
            f"Line {statements[1].line}: A second statement starts here, but only one SQL statement is allowed.",
            "Give one statement at a time.",
        )
    if is_adhoc(text):
        return AdhocStatement(statements[0].text)
    if len(text) > MAX_STATEMENT_CHARACTERS:
        message = f"The statement is longer than {MAX_STATEMENT_CHARACTERS} characters."
        raise refusal(TextPosition(), message, "Split the statement into several shorter statements.")
    return _StatementParser(text).statement()


class _StatementParser(SelectParser):
    def statement(self) -> SqlStatement:
        while self.take(";"):
            pass
        self._refuse_unsupported()
        readers = {
            **dict.fromkeys(("SELECT", "WITH"), self._push_query),
            **dict.fromkeys(("SHOW", "LIST"), self._show),
            **dict.fromkeys(("TERMINATE", "PAUSE", "RESUME"), self._query_control),
            **dict.fromkeys(("SET", "UNSET"), self._set),
            "CREATE": self._create,
            "INSERT": self._insert,
            "DESCRIBE": self._describe,
            "PRINT": self._print,
            "DROP": self._drop,
        }
        if self.word() not in readers:
            self.fail_expecting("a statement", f"The supported statements are {_STATEMENTS}.")
        statement = readers[self.word()]()
        if not self.is_at_end:
            if isinstance(statement, PushQuery | CreateAsSelect | InsertSelect):
                self.refuse_clause()
            self.fail_expecting("the end of the statement")
        return statement

    def _refuse_unsupported(self) -> None:
        words = ["SHOW" if self.word() == "LIST" else self.word(), self.word(1), self.word(2)]
        for length in (3, 2, 1):
            name = " ".join(words[:length])
            is_relation_name = words[0] == "DESCRIBE" and len(self._tokens) - self._index == 2
            if name in _UNSUPPORTED and not is_relation_name:
                self.fail(f"{name} is not supported.", _UNSUPPORTED[name])

    def _push_query(self) -> SqlStatement:
        select = self.expect_select()
        if self.word(-2) != "EMIT":
            if self.word() != "LIMIT" or self.word(2) == "EMIT":
                self.refuse_clause()
            self.fail_expecting("EMIT CHANGES", "WINDOW and WITHIN belong to continuous queries, which end with EMIT.")
        return PushQuery(select, self.expect_integer("a number of rows") if self.take("LIMIT") else None)

    def _persistent_select(self) -> SelectClauses:
        select = self.expect_select()
        if self.word() == "LIMIT":
            self.fail("LIMIT is not supported in a query that writes to a topic.", "Remove LIMIT.")
        return select

    def _relation_name(self) -> str:
        name = self.expect_name("the name of a stream or table")
        if self.word() in ("-", "."):
            self.fail(f"A stream or table name that contains '{self.word()}' needs backticks.")
        return name

    def _create(self) -> SqlStatement:
        self.expect("CREATE")
        or_replace = self.take("OR", "REPLACE")
        is_source = self.take("SOURCE")
        kind = cast(RelationKind, self.expect_any("STREAM", "TABLE"))
        if_not_exists = self.take("IF", "NOT", "EXISTS")
        if or_replace and if_not_exists:
            self.fail("OR REPLACE and IF NOT EXISTS contradict each other.", "Leave out one of them.")
        name = self._relation_name()
        headers: list[HeaderColumn] = []
        columns = self.enclosed(lambda: self._column(kind, headers)) if self.word() == "(" else ()
        properties = take_properties(self)
        if self.word() == "AS" and columns:
            self.fail("CREATE ... AS SELECT takes no list of columns.", "Name the columns in the SELECT with AS.")
        if self.word() == "AS" and is_source:
            self.fail(f"A SOURCE {kind} is read-only, so no query can write it.", "Leave out SOURCE.")
        if self.take("AS"):
            return CreateAsSelect(kind, name, properties, self._persistent_select(), if_not_exists, or_replace)
        if not self.is_at_end:
            self.fail_expecting("WITH, AS SELECT or the end of the statement")
        if properties.topic is None or properties.value_format is None:
            missing = "KAFKA_TOPIC" if properties.topic is None else "VALUE_FORMAT"
            hint = "Name the topic and its value format, as in WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON')."
            raise refusal(properties.position, f"CREATE {kind} needs the property {missing}.", hint)
        return CreateRelation(kind, name, columns, properties, if_not_exists, tuple(headers), is_source, or_replace)

    def _column(self, kind: RelationKind, headers: list[HeaderColumn]) -> SqlColumn:
        """A header column is also added to `headers`."""
        if (self.word(), self.word(1)) == ("PRIMARY", "KEY"):
            self.fail("PRIMARY KEY as a table constraint is not supported.", "Write PRIMARY KEY after a column's type.")
        name, type_ = self.expect_name("a column name"), self.expect_type()
        if self.word() in ("HEADER", "HEADERS"):
            headers.append(self._header_column(name, type_, headers))
            return SqlColumn(name, type_)
        if self.word() in ("NOT", "DEFAULT"):
            self.fail(f"{'NOT NULL' if self.word() == 'NOT' else self.word()} on a column is not supported.")
        if self.word() == ("PRIMARY" if kind == "STREAM" else "KEY"):
            self.fail("Mark a key column with KEY in a stream, and with PRIMARY KEY in a table.")
        return SqlColumn(name, type_, self.take("KEY") or self.take("PRIMARY", "KEY"))

    def _header_column(self, name: str, type_: str, earlier: list[HeaderColumn]) -> HeaderColumn:
        position, header = self.position, None
        if not self.take("HEADERS"):
            self.expect("HEADER", "(")
            if (header := self.take_string()) is None:
                self.fail_expecting("the name of a header in single quotes")
            self.expect(")")
        if type_ != (_HEADERS_TYPE if header is None else "BLOB"):
            wanted = "ARRAY<STRUCT<key STRING, value BYTES>>" if header is None else "BYTES"
            raise refusal(position, f"The header column {name} must have the type {wanted}.")
        for other in earlier:
            if header is None or other.header in (None, header):
                hint = "Declare either one HEADERS column, or one HEADER column for each header."
                raise refusal(position, f"The columns {other.name} and {name} hold the same header.", hint)
        return HeaderColumn(name, header)

    def _insert(self) -> SqlStatement:
        self.expect("INSERT", "INTO")
        name = self._relation_name()
        if (self.word(), self.word(1)) == ("WITH", "("):
            hint = "Remove the WITH clause: logctl assigns the query id, and SHOW QUERIES lists it."
            self.fail("WITH (QUERY_ID) in INSERT INTO is not supported.", hint)
        if self.word() in ("SELECT", "WITH"):
            return InsertSelect(name, self._persistent_select())
        columns = self.enclosed(lambda: self.expect_name("a column name")) if self.word() == "(" else ()
        if self.word() == "SELECT":
            self.fail(
                "INSERT INTO ... SELECT takes no list of columns.",
                "Name each column in the SELECT list: expression AS name.",
            )
        self.expect_any("VALUES", "SELECT")
        return InsertValues(name, columns, self.separated(lambda: self.enclosed(self.expect_expression)))

    def _show(self) -> SqlStatement:
        self._advance()
        includes_internal = self.take("ALL", "TOPICS")
        subject = "TOPICS" if includes_internal else self.expect_any("STREAMS", "TABLES", "QUERIES", "TOPICS")
        return ShowStatement(cast(Any, subject), self.take("EXTENDED"), includes_internal)

    def _describe(self) -> SqlStatement:
        self.expect("DESCRIBE")
        is_extended = bool(self._next) and self.take("EXTENDED")
        name, written_name = self._dotted_name("the name of a stream, table or topic")
        return DescribeStatement(name, written_name, is_extended or self.take("EXTENDED"))

    def _print(self) -> SqlStatement:
        self.expect("PRINT")
        _, topic = self._dotted_name("the name of a topic")
        if from_beginning := self.take("FROM"):
            self.expect("BEGINNING")
        position = self.position
        interval = self.expect_integer("a number of records") if self.take_any("INTERVAL", "SAMPLE") else 1
        if interval == 0:
            raise refusal(
                position, "The INTERVAL of PRINT must be at least 1.", "INTERVAL 10 prints every tenth record."
            )
        limit = self.expect_integer("a number of records") if self.take("LIMIT") else None
        if not self.is_at_end:
            hint = "Write PRINT topic [FROM BEGINNING] [INTERVAL count] [LIMIT count], in this order."
            self.fail_expecting("the end of the statement", hint)
        return PrintStatement(topic, from_beginning, interval, limit)

    def _drop(self) -> SqlStatement:
        self.expect("DROP")
        kind = cast(RelationKind, self.expect_any("STREAM", "TABLE"))
        if_exists = self.take("IF", "EXISTS")
        return DropStatement(kind, self._relation_name(), if_exists, self.take("DELETE", "TOPIC"))

    def _query_control(self) -> SqlStatement:
        action = self.expect_any("TERMINATE", "PAUSE", "RESUME")
        query_id = None if not self._next and self.take("ALL") else self._dotted_name("a query id or ALL")[0]
        return QueryControl(cast(Any, action), query_id)

    def _dotted_name(self, expected: str) -> tuple[str, str]:
        """A name that may hold dots and hyphens without quotes: as a name of KSQL, and as written."""
        if self._curr.token_type in (TokenType.IDENTIFIER, TokenType.STRING):
            self._advance()
            return self._prev.text, self._prev.text
        found = None if self.is_at_end else re.compile(r"\w(?:[\w.]|-(?!-))*").match(self.sql, self._curr.start)
        if found is None:
            self.fail_expecting(expected)
        while self._curr and self._curr.start < found.end():
            self._advance()
        return found.group().upper(), found.group()

    def _set(self) -> SqlStatement:
        is_unset = self.expect_any("SET", "UNSET") == "UNSET"
        position = self.position
        name = self.take_string()
        if name is None:
            self.fail_expecting("a property name in single quotes", "Write SET 'auto.offset.reset' = 'earliest'.")
        option = _OPTIONS.get(name.lower().removeprefix("ksql.streams."))
        if option is None:
            raise refusal(position, f"The property {name!r} is not supported in SET or UNSET.", _PROPERTIES)
        if is_unset:
            return SetProperty(option, None)
        self.expect("=")
        position = self.position
        value = (self.take_string() or "").lower()
        if option == "from_beginning":
            if value not in ("earliest", "latest"):
                raise refusal(position, "'auto.offset.reset' must be 'earliest' or 'latest', in single quotes.")
            return SetProperty(option, value == "earliest")
        if not re.fullmatch("[0-9]{1,19}", value) or int(value) >= 1 << 63:
            message = f"{name!r} must be a BIGINT of 0 or more, in single quotes."
            raise refusal(position, message, f"For example, write SET {name!r} = '60000'.")
        return SetProperty(option, int(value) > 0 if option == "merges_updates" else int(value))
