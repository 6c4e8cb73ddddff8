"""Random keys, clicks, pastes and resizes in each view of the dashboard. Exceptions and dead ends are faults.

The calm monkey confirms no change, and waits after each step for the view's readings and for plans. The wild monkey
does not wait, confirms changes, and loses a topic, a group and a node on its way.
"""

import asyncio
import os
import signal
import sys
import traceback
from contextlib import suppress
from random import Random

from confluent_kafka.admin import AdminClient
from support.dashboard import awaits_layout
from support.exploring.scene import GROUPS, TOPICS, log_step
from textual import events
from textual.errors import NoWidget
from textual.keys import _character_to_key
from textual.pilot import OutOfBounds

from logctl.admin.changes.registry import changes_of
from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.common import errors
from logctl.tui.app import DashboardApp
from logctl.tui.control.jobs import Job, JobState
from logctl.tui.data.cluster import ShownCluster
from logctl.tui.data.collect import Collector
from logctl.tui.views import VIEWS

_KEYS = (
    "enter", "enter", "enter", "escape", "tab", "tab", "shift+tab", "up", "down", "down", "left", "right", "space",
    "home", "end", "pageup", "pagedown", "backspace", "delete", "ctrl+o", "ctrl+y", "ctrl+r", "ctrl+u", *"yyevu123*cr",
)  # fmt: skip
_TEXTS = (
    *TOPICS, *GROUPS, "0", "-1", "2", "1,2", "1.5", "7d", "10MiB", "9" * 20, "orders:0", "orders:9@5", "*", "re:(",
    "it's", '"', "[/x]", "a\nb", " ", "lag>", "size>1x", "lag>1", "retention.ms=1d", "User:bob", "2026-13-01", "1h",
    "$.amount>3", "²", "inf", "\\",
)  # fmt: skip
_SIZES = ((80, 24), (80, 24), (140, 40), (100, 30), (40, 10), (60, 15), (69, 50), (160, 11), (20, 5))
_NOUNS = ("topic", "group", "acl", "quota", "config", "compact", "reassign", "partition", "user", "schema")
"""The wild monkey confirms only their changes."""
_ARGUMENTS = {"topics": "orders", "groups": "billing", "brokers": "1", "subjects": "orders-value"}
_HANG_S = 120
_ESCAPES = 50


class MonkeyApp(DashboardApp):
    async def action_quit(self):
        """Ignore the keys that quit."""


def play(scene, seed, steps, is_wild):
    """Take so many steps from each view. Returns the faults, and the steps as (screen, kind, value)."""
    faults, taken = [], []
    _record_internal_errors(faults, taken)
    go = Job.go
    Job.go = lambda job, *name: go(job, *name) if is_wild and job.title.startswith(_NOUNS) else job.cancel()
    try:
        asyncio.run(_visit_views(scene, seed, steps, is_wild, taken))
    except Exception as crash:
        faults.append(_report(crash, taken))
    return faults, taken


def _report(error, taken):
    return "".join([*(f"{step}\n" for step in taken[-15:]), *traceback.format_exception(error)])


def _record_internal_errors(faults, taken):
    """Record the exceptions that worker threads turn into messages."""
    original = errors.unexpected

    def unexpected(bug):
        faults.append(_report(bug, taken))
        return original(bug)

    for name, module in list(sys.modules.items()):
        if name.startswith("logctl.") and vars(module).get("unexpected") is original:
            module.unexpected = unexpected


async def _visit_views(scene, seed, steps, is_wild, taken):
    target = ClusterTarget(None, "local")
    cluster = ShownCluster(target, resolve_connection(target))
    app = MonkeyApp(cluster, lambda deliver: Collector(cluster.connect, deliver))
    views = Random(seed).sample(sorted(VIEWS), len(VIEWS))
    disturbances = _disturbances(scene, Random(seed)) if is_wild else {}
    async with app.run_test(size=_SIZES[0]) as pilot:
        for number, view in enumerate(views):
            disturbances.get(number, lambda: None)()
            # Each view has its own random numbers, so a change to one view leaves the steps in the other views alone.
            for step in _steps(app, view, Random(f"{seed} {view}"), steps):
                taken.append((type(app.screen).__name__ if len(app.screen_stack) > 1 else app.view.name, *step))
                log_step(taken[-1])
                async with asyncio.timeout(_HANG_S):
                    await _act(app, pilot, *step)
                    await _settle(app, is_wild)
                if app._exception is not None:
                    return
        app.collector.close()


def _disturbances(scene, random):
    """Return what happens to the cluster, by the number of views visited."""
    admin = AdminClient({"bootstrap.servers": scene.address, "log_level": 0})
    actions = (
        lambda: admin.delete_topics([random.choice(list(TOPICS))]),
        lambda: admin.delete_consumer_groups([random.choice(GROUPS)]),
        lambda: os.kill(scene.last_pid, signal.SIGTERM),
    )
    return dict(zip(random.sample(range(len(VIEWS)), len(actions)), actions, strict=True))


def _steps(app, view, random, count):
    for _ in range(_ESCAPES):
        if _takes_text(app):
            yield "keys", ["escape"]
    assert not _takes_text(app), "escape does not lead back to the view"
    app.collector.freeze(False)
    app.faults_only = False
    yield "command", f"{view} {_ARGUMENTS.get(VIEWS[view].named_in.get(''), '')}"
    for _ in range(count):
        yield _choose(app, Random(random.random()))


def _takes_text(app):
    return len(app.screen_stack) > 1 or app._prompt.has_class("open")


def _choose(app, random):
    roll = random.random()
    if roll < 0.04:
        return "resize", random.choice(_SIZES)
    if roll < 0.14:
        return "click", (random.randrange(app.size.width), random.randrange(app.size.height), random.choice((1, 2)))
    if _takes_text(app):
        keys = random.choices(_KEYS, k=random.choice((1, 1, 3)))
        return ("paste", random.choice(_TEXTS)) if roll < 0.38 else ("keys", keys)
    if roll < 0.22:
        noun = random.choice(_NOUNS)
        words = random.choice((app.view.name, f"{noun} {random.choice(sorted(changes_of(noun)))}"))
        return "command", f"{words} {random.choice(('', random.choice(_TEXTS)))}"
    if roll < 0.40:
        return "keys", random.choices([*"ja/", "enter", "space", "tab"], k=random.choice((1, 2)))
    actions = (app._view_actions() if roll < 0.75 else ()) or app.actions()
    return "keys", [random.choice(actions).key.split("|")[0] or "a"]


async def _act(app, pilot, kind, value):
    if kind == "resize":
        await pilot.resize_terminal(*value)
    elif kind == "click":
        with suppress(OutOfBounds, NoWidget):
            await pilot.click(offset=value[:2], times=value[2])
    else:
        typed = list(map(_key, value)) if kind == "keys" else [events.Paste(value)]
        for event in [_key(":"), *typed, _key("enter")] if kind == "command" else typed:
            app.post_message(event)


def _key(name):
    return events.Key(_character_to_key(name), name) if len(name) == 1 else events.Key(name, {"space": " "}.get(name))


async def _settle(app, is_wild):
    def is_busy():
        is_typing = app.message_queue_size or (app._typed._work and not app._typed._work.done())
        if is_typing or is_wild:
            return is_typing
        is_reading = not app.collector.frozen and any(
            reading.value is None and reading.error is None for reading in map(app.store.reading, app._unread)
        )
        is_planning = any(job.state is JobState.PLANNING for job in app.jobs)
        return is_reading or is_planning or not app._is_shown or awaits_layout(app)

    await asyncio.sleep(0.005)
    while app._exception is None and is_busy():
        await asyncio.sleep(0.005)
