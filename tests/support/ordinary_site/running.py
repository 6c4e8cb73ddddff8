"""A site of three brokers on which real clients play stories.

with running_site(tmp_path, "apache", select("steady-*", "poison-one")) as site:
    site.play()                # the scripts begin, and with them the faults
    site.enter("silent")       # a broker stops answering
    site.confirmed("poison-one")
"""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Final

from confluent_kafka.admin import AdminClient, NewTopic
from support.clusters.apache import HEAP, quick_environment
from support.clusters.local_cluster import several_up
from support.ordinary_site.hosts import Host, running_host
from support.ordinary_site.journal import Journal, read_journal
from support.ordinary_site.model import FAILING_BROKER, Story
from support.ordinary_site.player import Player, SiteClosed
from support.ordinary_site.stories import LIBRARIES, STORIES
from support.ordinary_site.truth import Span
from support.waiting import wait_until

from logctl.local import local_nodes

PHASES: Final = ("plain", "crowd", "silent", "resumed", "down")


@contextmanager
def running_site(
    folder: Path, engine: str, stories: Sequence[Story], *, quiet_topics: int = 53, journal: Path | None = None
) -> Iterator[Site]:
    """Start the brokers and the applications, and wait until the consumers work. `disk-fills` needs root."""
    data = folder / "brokers"
    data.mkdir(parents=True)
    with ExitStack() as stack:
        volume = local_nodes.log_dir_of(data, FAILING_BROKER)
        flags, env = (("--heap", HEAP), quick_environment()) if engine == "apache" else ((), {})
        cluster = partial(several_up, data, {}, 3, "--engine", engine, *flags, env=env)
        if STORIES["disk-fills"] in stories:
            if engine == "apache":
                with cluster():  # formats the nodes, which this engine cannot do on a mount point
                    pass
            stack.enter_context(_on_small_volume(volume))
        bootstrap = stack.enter_context(cluster())
        site = Site(folder, bootstrap, Journal(journal or folder / "journal.txt"), volume, quiet_topics)
        stack.callback(site.journal.close)
        needed = {story.member.library for story in stories if story.member} | {"java"}
        for library in needed.intersection(LIBRARIES):
            site.hosts[library] = stack.enter_context(site.new_host(library))
        stack.callback(site.close)
        site.start(stories)
        yield site


@contextmanager
def _on_small_volume(folder: Path) -> Iterator[None]:
    """Mount a volume of 1 GiB on the folder, with the files that the folder has."""
    folder.mkdir(exist_ok=True)
    content = folder.rename(folder.with_name("before-mount"))
    folder.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1g", "tmpfs", folder], check=True)
    try:
        shutil.copytree(content, folder, dirs_exist_ok=True)
        shutil.rmtree(content)
        yield
    finally:
        subprocess.run(["umount", "--lazy", folder], check=True)


def exit_on_signals() -> None:
    """Make SIGTERM and Ctrl-C leave the `with` blocks of a script. Further signals do not interrupt the clean-up."""
    numbers = signal.SIGTERM, signal.SIGINT

    def leave(received: int, _frame: object) -> None:
        for number in numbers:
            signal.signal(number, signal.SIG_IGN)
        raise SystemExit(128 + received)

    for number in numbers:
        signal.signal(number, leave)


class Site:
    def __init__(self, folder: Path, bootstrap: str, journal: Journal, small_volume: Path, quiet_topics: int) -> None:
        self.folder, self.bootstrap, self.journal, self.small_volume = folder, bootstrap, journal, small_volume
        self.quiet_topics = [f"quiet-{number:02}" for number in range(quiet_topics)]
        self.admin = AdminClient({"bootstrap.servers": bootstrap, "log_level": 0})
        self.hosts: dict[str, Host] = {}
        self.players: dict[str, Player] = {}
        self.closing = threading.Event()
        self.is_crowded = False
        self._threads: list[threading.Thread] = []
        self._failures: list[str] = []
        self._paused_pid: int | None = None
        self._started_s = time.time()

    def new_host(self, library: str) -> AbstractContextManager[Host]:
        return running_host(library, self.folder, self.bootstrap, self.journal.path)

    def start(self, stories: Sequence[Story]) -> None:
        self.players = {story.name: Player(self, story) for story in stories}
        topics = [NewTopic(name, STORIES["crowd"].partitions, 3) for name in self.quiet_topics]
        for creation in self.admin.create_topics([*map(_topic_of, stories), *topics], request_timeout=180).values():
            creation.result()
        for player in self.players.values():
            player.note("selected")
            player.write_backlog()
        for name, player in self.players.items():
            member = player.story.member
            if member and member.do == "share":
                player.configure("group", name, "share.auto.offset.reset", "earliest")
            if member and not player.story.is_new_group:
                player.commit_start()
            for _ in range(player.story.members):
                player.start_member()
        self._start_thread("the producer", self._produce)

        def idle_stories() -> list[str]:
            assert not self.failures(), self.failures()
            events = read_journal(self.journal.path)
            busy = (story.name for story in stories if story.members and story.records_per_s > 0.1)
            return [name for name in busy if not events[name]["processed"]]

        wait_until(lambda: not idle_stories(), lambda: f"the consumers of {idle_stories()}", 300, max_pause_s=1)

    def play(self) -> None:
        """Start the scripts of all stories."""
        for name, player in self.players.items():
            if player.story.script:
                self._start_thread(name, partial(player.story.script, player))

    def enter(self, phase: str) -> None:
        """Begin a phase. The crowd of lagging partitions and a broker that is down stay for the rest of the run."""
        assert phase in PHASES, phase
        self._resume_broker()
        self.journal.note("phase", phase)
        self.is_crowded |= phase == "crowd"
        if phase in ("silent", "down"):
            pid = local_nodes.describe(self.small_volume).pid
            self._paused_pid = pid if phase == "silent" else None
            os.kill(pid, signal.SIGSTOP if phase == "silent" else signal.SIGKILL)
            self.journal.note(f"broker-{phase}", "away")

    def confirmed(self, story: str) -> list[Span]:
        """Return the times so far in which the application behaved as its story says."""
        events = read_journal(self.journal.path)[story]
        return self.players[story].story.confirm(events, Span(self._started_s, time.time()))

    def failures(self) -> list[str]:
        """Return the scripts and processes of the site itself that have failed."""
        ended = [library for library, host in self.hosts.items() if host.process.poll() is not None]
        return [*self._failures, *(f"the process of {library} has ended" for library in ended)]

    def close(self) -> None:
        self.closing.set()
        self._resume_broker()
        for thread in self._threads:
            thread.join(10)
        for player in self.players.values():
            player.producer.purge()
            player.producer.poll(0)

    def _resume_broker(self) -> None:
        if self._paused_pid:
            with suppress(ProcessLookupError):
                os.kill(self._paused_pid, signal.SIGCONT)
            self._paused_pid = None
            self.journal.note("broker-silent", "back")

    def _produce(self) -> None:
        due_s = time.monotonic()
        while not self.closing.wait(max(0, due_s - time.monotonic())):
            due_s += 1
            for player in self.players.values():
                player.producer.poll(0)
                player.write_due_records()

    def _start_thread(self, name: str, function: Callable[[], None]) -> None:
        def run() -> None:
            try:
                function()
            except SiteClosed:
                pass
            except Exception as error:
                self._failures.append(f"{name} failed: {error!r}")

        thread = threading.Thread(target=run, name=name, daemon=True)
        thread.start()
        self._threads.append(thread)


def _topic_of(story: Story) -> NewTopic:
    if story.broker is None:
        return NewTopic(story.name, story.partitions, 3, config=dict(story.topic_settings))
    settings = {"min.insync.replicas": "1", **story.topic_settings}  # with 2, a move would block all writes
    return NewTopic(story.name, 1, replica_assignment=[[story.broker]], config=settings)
