"""A query in steps whose changelog is a dictionary."""

from __future__ import annotations

from collections.abc import Mapping

from support.fakes.sql_steps import SteppedQuery

from logctl.services.sql.model.continuous.changelog import ChangelogWriter
from logctl.services.sql.model.continuous.changelog_entries import restore_state
from logctl.services.sql.model.continuous.pipeline import StepResult


class MemoryChangelog:
    """`entries`: by step, without those that a snapshot has made unnecessary."""

    def __init__(self, database, changes) -> None:
        self.entries: dict[int, bytes] = {}
        self.step = self.snapshots = 0
        self._writer = ChangelogWriter(database, changes)
        self.position = self._writer.first_position("topic")

    @property
    def is_copying(self) -> bool:
        return self.position.snapshot is not None or self._writer.is_snapshot_due(self.position)

    def before_step(self) -> None:
        self.step += 1
        self._writer.watch(self.position)
        if self._writer.is_snapshot_due(self.position):
            self.position = self._writer.with_snapshot(self.position, 0, self.step, "")
            self.snapshots += 1

    def after_step(self) -> None:
        self.entries[self.step], self.position = self._writer.entry(self.position)
        self.entries = {step: entry for step, entry in self.entries.items() if step >= self.position.needed.step}

    def restore(self, database, changes) -> None:
        """Fill another database, and go on with that database."""
        restore_state(database, changes, self.entries.values, self.position.complete.step)
        self._writer = ChangelogWriter(database, changes)


def state_text(database, tables: Mapping[str, object]) -> list[list[tuple[str]]]:
    """All rows as text, which separates -0.0 from 0.0, in the order in which they are stored."""
    return [database.execute(f"SELECT t::VARCHAR FROM {name} t").fetchall() for name in (*tables, "state_event_time")]


class LoggedQuery(SteppedQuery):
    def __init__(self, *arguments, **options) -> None:
        super().__init__(*arguments, **options)
        self.changelog = MemoryChangelog(self.database, self.pipeline.state_changes)

    def run_step(self, chunks, idle=(), **options) -> StepResult:
        self.database.begin()
        self.changelog.before_step()
        result = self.pipeline.step(chunks, self.partitions, idle, **options)
        self.changelog.after_step()
        self.database.commit()
        return result

    def take_over(self) -> None:
        """Replace the database in memory with the state that the changelog gives, which must be the same."""
        before = state_text(self.database, self.pipeline.state_changes.tables)
        self.reopen()
        self.changelog.restore(self.database, self.pipeline.state_changes)
        assert state_text(self.database, self.pipeline.state_changes.tables) == before
