"""The statements of `sql query apply`, as one operation."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.sizes import SCRIPT_MAX_BYTES
from logctl.common.files.text import read_text, source_name
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.model.ksql.script import split_statements
from logctl.services.sql.model.packages import require_sql_packages

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation
    from logctl.admin.contexts.session import Session


class ApplyStatements(NamedTuple):
    text: str | None
    file: str | None
    engine: str

    def check(self) -> None:
        if (self.text is None) == (self.file is None):
            raise UsageError(
                "give either a SQL statement or --file", "`logctl sql query apply --help` lists the arguments"
            )

    def resolve(self, session: Session) -> Operation:
        require_sql_packages()
        from logctl.services.sql.admin.definitions.control import DropRelation
        from logctl.services.sql.admin.definitions.create import CreateDefinitions, CreateStatement, Creation
        from logctl.services.sql.model.ksql.parsing import parse_statement
        from logctl.services.sql.model.ksql.statements import DropStatement, SetProperty

        script = self.text if self.file is None else read_text(self.file, "--file", max_bytes=SCRIPT_MAX_BYTES)
        texts = split_statements(script or "")
        options, creations = SqlOptions(engine=self.engine), []
        for text, line in texts:
            place = self._place(line, len(texts))
            try:
                statement = parse_statement(text)
            except UsageError as error:
                raise UsageError(": ".join(filter(None, (place, error.message))), error.hint) from None
            if isinstance(statement, DropStatement) and len(texts) == 1:
                return DropRelation(statement).resolve(session)
            if isinstance(statement, SetProperty):
                options = options.with_property(statement, SqlOptions())
            elif isinstance(statement, Creation):
                creations.append(CreateStatement(text, statement, options, place))
            else:
                refusal = "`sql query apply` takes CREATE, INSERT INTO ... SELECT and SET, or a single DROP"
                raise UsageError(
                    ": ".join(filter(None, (place, refusal))), "run statements such as SELECT or SHOW with `logctl sql`"
                )
        if not creations:
            raise UsageError("there is no SQL statement to apply", "give a CREATE statement or INSERT INTO ... SELECT")
        return CreateDefinitions(tuple(creations)).resolve(session)

    def _place(self, line: int, count: int) -> str:
        if self.file is not None:
            return f"{source_name(self.file)}: the statement in line {line}"
        return f"the statement in line {line}" if count > 1 else ""
