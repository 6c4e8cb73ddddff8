"""Runs an operator's commands in the test's process, lists what they write, and lets them crash before any write."""

import json
import os
import re
import shlex
from contextlib import contextmanager
from unittest.mock import patch

from support.command_parser import takes_cluster
from support.command_runner import run_command

from logctl.admin.journal.journal import Journal
from logctl.admin.journal.team_topics import LEASE_PREFIX, TEAM_TOPICS
from logctl.client.connection.link import Link
from logctl.services.backup.model.store import BackupStore
from logctl.wire.api import API

_READS = (
    "ApiVersions", "ConsumerGroupDescribe", "Describe", "Fetch", "FindCoordinator", "List", "Metadata", "OffsetFetch",
    "Sasl", "ShareGroupDescribe", "StreamsGroupDescribe",
)  # fmt: skip


class Crash(BaseException):
    """Ends a command. Every later write fails too, so the command cleans up as little as after `kill -9`."""


class Operator:
    """An operator with a home, and so with a journal, of their own.

    `writes`: the journal entries, backup points and changing requests of the last command. `plan_id`: the plan that it
    journalled. `deputy`: the operator who resumes and undoes this operator's changes.
    """

    def __init__(self, home, bootstrap, **variables):
        self.name = home.name
        self.bootstrap = bootstrap
        self.writes = []
        self.plan_id = None
        self.deputy = self
        self.environment = {
            **{name: value for name, value in os.environ.items() if not name.startswith("LOGCTL_")},
            **{f"XDG_{kind.upper()}_HOME": str(home / kind) for kind in ("config", "state", "data", "cache")},
            "LOGCTL_BOOTSTRAP_SERVER": bootstrap,
            "PASSWORD": "correct horse",
            **variables,
        }

    def run(self, line, crash_after=None, stdin=b""):
        """Return the command's result. Raises Crash if the command has more than `crash_after` writes."""
        self.writes, self.plan_id = [], None
        # No client writes during a command, so a move need not sample the write rates for seconds.
        with self._watching_writes(crash_after), patch("logctl.admin.moves.facts._SAMPLE_S", 0.001):
            result = run_command(*shlex.split(line), stdin=stdin, env=self.environment)
        advised = (
            text.split() for text in re.findall(r"`logctl ([^`]+)`", result.data.decode(errors="replace") + result.err)
        )
        astray = [words for words in advised if not {"-b", "-C", "--help"} & {*words} and takes_cluster(words)]
        assert astray == [], f"the advice of `{line}` does not name the cluster"
        return result

    @contextmanager
    def _watching_writes(self, crash_after):
        send, append, commit = Link._send, Journal._append, BackupStore.commit

        has_crashed = False

        def count(write):
            nonlocal has_crashed
            if has_crashed := len(self.writes) == crash_after:
                raise Crash
            self.writes.append(write)

        def watched_send(link, call):
            api = API[call.request.api_key].name
            if api == "Produce" and call.request.topic_data[0].name in TEAM_TOPICS:
                if has_crashed:
                    raise Crash
            elif getattr(call.request, "group_id", "").startswith(LEASE_PREFIX):
                pass  # leaving the group stands for the expiry of the lease
            elif not api.startswith(_READS) and not getattr(call.request, "validate_only", False):
                count(api)
            send(link, call)

        def watched_append(journal, line):
            entry = json.loads(line)
            count(entry["event"])
            if entry["event"] == "planned":
                self.plan_id = entry["id"]
            append(journal, line)

        def watched_commit(*arguments):
            count("point")
            commit(*arguments)

        with (
            patch.object(Link, "_send", watched_send),
            patch.object(Journal, "_append", watched_append),
            patch.object(BackupStore, "commit", watched_commit),
        ):
            yield
