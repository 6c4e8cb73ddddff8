"""The steps that change a Connect cluster. Each verifies its own effect, and has the whole timeout for that."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial, update_wrapper
from typing import Any, Final

from logctl.admin.changes.action import AnyAction, action
from logctl.admin.changes.events import ExplainedOutcomes, Outcomes
from logctl.admin.changes.snapshot import Resource, State
from logctl.admin.contexts.session import Session
from logctl.client.deadline import wait_until
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, OperationFailed
from logctl.common.system import shell_words
from logctl.security.secrets import HIDDEN, Secret
from logctl.services.connect.admin import loggers, offsets
from logctl.services.connect.admin.observers import CONNECTOR, ObservedConnector
from logctl.services.connect.admin.operations import (
    VERBS,
    ConnectorArguments,
    CreateArguments,
    RestartConnectorArguments,
    SettingsArguments,
    masked_setting,
)
from logctl.services.connect.admin.plugins import masking_rules, validate
from logctl.services.connect.admin.rest import ConnectApi, NotFound, connector_path
from logctl.services.connect.admin.settling import Expectation, settled, summary
from logctl.services.connect.admin.status import (
    RUNNING,
    STOPPED,
    Connector,
    Instance,
    read_connector,
    unknown_connector,
    without_nulls,
)
from logctl.services.connect.model.masking import revealed, secrets_in

Result = tuple[str, State]
"""The message, and the state that was seen."""


def check_settings(api: ConnectApi, action: str, arguments: Any) -> None:
    """Have the worker validate the settings that a step would store. Raises OperationFailed."""
    if action in ("connector.create", "connector.update"):
        present = _existing(api, arguments["name"]).stored if action == "connector.update" else {}
        api.find(connector_path(arguments["name"]))  # the worker must accept the name in a path
        stored = _config(present, arguments)
        validate(api, without_nulls(stored), [key for key, value in stored.items() if value is None])


def _config(present: Mapping[str, str | None], arguments: SettingsArguments) -> dict[str, str | None]:
    changed = {key: None if value is None else revealed(value) for key, value in arguments["set"].items()}
    for key, value in changed.items():
        if value and HIDDEN in value:
            raise masked_setting(arguments["name"], key)
    return {key: value for key, value in present.items() if key not in arguments["unset"]} | changed


def _secrets(api: ConnectApi, stored: Mapping[str, str | None]) -> frozenset[Secret]:
    config = without_nulls(stored)
    return secrets_in(config, masking_rules(api, config))


def _existing(api: ConnectApi, name: str) -> Connector:
    connector = read_connector(api, name)
    if connector is None:
        raise unknown_connector(name)
    return connector


def _result(verb: str, connector: Connector) -> Result:
    return f"{verb} connector {connector.name}: {summary(connector)}", dict(ObservedConnector(connector))


def _create(api: ConnectApi, arguments: CreateArguments) -> Result:
    name, state, config = arguments["name"], arguments["state"], _config({}, arguments)
    body = {"name": name, "config": config, **({} if state == RUNNING else {"initial_state": state.upper()})}
    with suppress(DeadlineExceeded):  # the response was lost: the connector's state decides
        api.send("POST", "/connectors", body, _secrets(api, config))
    return _result("created", settled(api, Expectation(name, state, None, lambda seen: seen.stored == config)))


def _update(api: ConnectApi, arguments: SettingsArguments) -> Result:
    before = _existing(api, arguments["name"])
    config = _config(before.stored, arguments)
    secrets = before.secrets | _secrets(api, config)
    with suppress(DeadlineExceeded):
        api.send("PUT", connector_path(before.name, "/config"), config, secrets)
    expected = Expectation(before.name, None, before, lambda seen: seen.stored == config)
    return _result("changed", settled(api, expected._replace(secrets=secrets)))


def _delete(api: ConnectApi, arguments: ConnectorArguments) -> Result:
    name = arguments["name"]
    with suppress(DeadlineExceeded, NotFound):
        api.send("DELETE", connector_path(name))
    if not api.deadline.expired and wait_until(
        lambda: api.find(connector_path(name)) is None, api.deadline, checks_at_end=False
    ):
        return f"deleted connector {name}", None
    raise DeadlineExceeded(
        f"the Connect worker did not report connector {name} as deleted {api.deadline.limit}",
        f"run {Command('connector list')} to check whether connector {name} still exists",
    )


def _set_state(state: str, api: ConnectApi, arguments: ConnectorArguments) -> Result:
    before = _existing(api, arguments["name"])
    try:
        with suppress(DeadlineExceeded):
            api.send("PUT", connector_path(before.name, f"/{VERBS[state]}"))
    except NotFound as error:
        if state != STOPPED:
            raise
        hint = (
            f"stopping a connector needs workers of Apache Kafka 3.5 or later; use {Command('connector pause')} instead"
        )
        raise OperationFailed(f"connector {before.name} cannot be stopped: {error.message}", hint) from None
    failed = {task.task for task in before.failures if task.task is not None}  # these stay failed
    stale = None if before.instance.state == state else before
    after = settled(api, Expectation(before.name, state, stale, concerns=lambda instance: instance.task not in failed))
    if state == RUNNING and after.failures:
        restart = shell_words.join(["logctl", "connector", "restart", after.name, "--failed"])
        hint = f"resuming a connector does not restart a failed task: fix the cause, then run `{restart}`"
        raise OperationFailed(f"connector {after.name} is {summary(after)}; {after.cause}", hint)
    message, seen = _result({RUNNING: "resumed"}.get(state, state), after)
    return (f"{message}; {after.cause}" if after.failures else message), seen


def _restart(api: ConnectApi, arguments: RestartConnectorArguments) -> Result:
    before = _existing(api, arguments["name"])
    tasks, only_failed, with_tasks = arguments["tasks"], arguments["failed"], arguments["with_tasks"]
    failed = {failure.task for failure in before.failures}

    def is_restarted(instance: Instance) -> bool:
        if tasks or not with_tasks:
            return instance.task in tasks if tasks else instance.task is None
        return not only_failed or None in failed or instance.task in failed

    paths = [f"/tasks/{int(task)}/restart" for task in tasks]
    query = f"includeTasks={str(with_tasks).lower()}&onlyFailed={str(only_failed).lower()}"
    for path in paths or [f"/restart?{query}"]:
        response = api.send("POST", connector_path(before.name, path), secrets=before.secrets)
    if response is None and with_tasks and not tasks:  # workers before Apache Kafka 3.0 ignore the query
        for task in filter(is_restarted, before.tasks):
            api.send("POST", connector_path(before.name, f"/tasks/{task.task}/restart"), secrets=before.secrets)
    expected = Expectation(before.name, None, before, concerns=is_restarted)
    return _result("restarted", settled(api, expected))


def _check(api: ConnectApi, verb: str, arguments: Any) -> None:
    if verb == "set_offsets":
        offsets.check_offsets(api, arguments["name"], arguments["offsets"])
    else:
        check_settings(api, f"connector.{verb}", arguments)


def _action[Arguments: ConnectorArguments](
    verb: str, kind: str, perform: Callable[[ConnectApi, Arguments], Result]
) -> AnyAction:
    def act(session: Session, arguments: Arguments, dry: bool) -> Outcomes:
        resource, api = Resource(kind, arguments["name"]), ConnectApi(session)
        outcomes = ExplainedOutcomes([resource])
        session.deadline.renew()
        try:
            if dry:
                _check(api, verb, arguments)
            else:
                outcomes.sentences[resource], outcomes.seen[resource] = perform(api, arguments)
        except (DeadlineExceeded, OperationFailed) as error:
            outcomes[resource] = error  # if raised, a timeout would count as success once the settings are seen
        session.deadline.renew()
        return outcomes

    return action(f"connector.{verb}")(update_wrapper(act, perform))


ACTIONS: Final[tuple[AnyAction, ...]] = (
    _action("create", CONNECTOR, _create),
    _action("update", CONNECTOR, _update),
    _action("delete", CONNECTOR, _delete),
    _action("restart", CONNECTOR, _restart),
    *(_action(verb, CONNECTOR, partial(_set_state, state)) for state, verb in VERBS.items()),
    _action("set_offsets", offsets.KIND, offsets.store_offsets),
    _action("reset_offsets", offsets.KIND, offsets.delete_offsets),
    _action("log_level", loggers.KIND, loggers.store_level),
)
