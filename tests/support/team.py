"""Operators who share a cluster, each with a home of their own."""

from __future__ import annotations

import json
from contextlib import contextmanager

from support.fixtures.cli import run_in_process

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.journal import merged, tables
from logctl.admin.journal.tables import table_of
from logctl.admin.journal.team_topics import team_topics


class Operator:
    """Runs commands in this process, as on a machine whose files are in `home`."""

    def __init__(self, bootstrap, home):
        self.bootstrap, self.home = bootstrap, home
        self.env = {f"XDG_{kind}_HOME": str(home / kind.lower()) for kind in ("CONFIG", "STATE", "DATA", "CACHE")}

    def __call__(self, *words, code=0, stdin=b""):
        done = run_in_process(*map(str, words), bootstrap=self.bootstrap, stdin=stdin, env=self.env)
        assert code in (None, done.code), done
        return done

    def json(self, *words, code=0):
        return json.loads(self(*words, "-o", "json", code=code).out)


@contextmanager
def team_table(bootstrap, place):
    """Yield a connection, and a partition of the team's topics that has been read to its end."""
    with open_session(ClusterTarget(bootstrap), 30) as session:
        team_topics(session.cluster)
        table = table_of(session.cluster, place)
        assert table.refresh(session.cluster) is None
        yield session.cluster, table


def share(operator):
    """Make the operator's cluster keep the journal."""
    operator("audit", "share", "-y")


def wait_for_slow_brokers(monkeypatch):
    """Make commands in this process wait for the journal and its leases, which they otherwise skip after seconds."""
    for module in (merged, tables):
        monkeypatch.setattr(module, "PATIENCE_S", 60.0)
