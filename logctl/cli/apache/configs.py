"""kafka-configs: settings, quotas and passwords. What it shows is in `described_configs`."""

from __future__ import annotations

import math
import re
import sys
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.cli.apache.configured_entities import QUOTA_KINDS, ConfiguredEntity, entities_of
from logctl.cli.apache.failures import ScriptFailure, java_class, sentence
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import carry_out, change, connected, topic_exists, warn
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.users.users import Credential

PURPOSE = (
    "This tool helps to manipulate and describe entity config for a topic, client, user, broker, ip, client-metrics or "
    "group"
)
OPTIONS = """
--add-config <String>            Settings to add: a=1,b=[x,y]; for a user, SCRAM-SHA-512=[iterations=8192,password=...].
--add-config-file <String>       File with the settings to add, as name=value.
--all                            With --describe: also show default values.
--alter                          Change settings.
--bootstrap-controller <String>  Not supported: name a broker with --bootstrap-server.
--bootstrap-server <String>      A broker, as HOST:PORT. Required.
--broker <String>                Id of the broker to describe or alter.
--broker-defaults                Describe or alter the cluster-wide broker defaults.
--broker-logger <String>         Id of the broker whose log levels to describe or alter.
--client <String>                The client id to describe or alter.
--client-defaults                Describe or alter the default quotas of client ids.
--client-metrics <String>        The client metrics subscription to describe or alter.
--command-config <String>        File of client properties.
--delete-config <String>         Names of settings to remove, separated by commas.
--describe                       Show settings.
--entity-default                 Select the default entity of the preceding --entity-type.
--entity-name <String>           The entity name for the preceding --entity-type.
--entity-type <String>           One of topics, clients, users, brokers, broker-loggers, ips, client-metrics, groups.
--group <String>                 The group to describe or alter.
--help                           Show this help.
--ip <String>                    The IP address to describe or alter.
--ip-defaults                    Describe or alter the default quotas of IP addresses.
--topic <String>                 The topic to describe or alter.
--user <String>                  The user to describe or alter.
--user-defaults                  Describe or alter the default quotas of users.
--version                        Show the version.
"""
_ARGUMENTS: Final = {
    "topics": "topic", "brokers": "broker", "broker-loggers": "broker_logger", "client-metrics": "client_metrics",
    "groups": "group",
}  # fmt: skip
"""The other types -> the argument of `config set` that names them."""
_OUTSIDE_BRACKETS: Final = r"(?![^\[\]]*\])"
_CREDENTIAL: Final = re.compile(r"(?:iterations=(?P<iterations>-?[0-9]{1,9}),)?password=(?P<password>.+)")
_FORM: Final = (
    'Invalid entity config: all configs to be added must be in the format "key=val" or  "key=[val1,val2]" to group '
    "values which contain commas."
)


class RefusedChange(ScriptFailure):
    """What the cluster would answer; a complaint about the options is a plain ScriptFailure."""


def run(given: GivenOptions) -> int:
    if len(given.one_of(("describe", "alter"))) != 1:
        raise Misused("Command must include exactly one action: --describe, --alter")
    entities = entities_of(given)
    if "bootstrap-server" not in given:
        raise ScriptFailure("Either --bootstrap-server or --bootstrap-controller must be specified.")
    for entity in entities:
        if entity.type in ("brokers", "broker-loggers") and entity.name and not entity.name.isdecimal():
            raise ScriptFailure(
                f"The entity name for {entity.type} must be a valid integer broker id, but it is: {entity.name}"
            )
    if "alter" in given:
        _check_change(given, entities)
    given.refuse("describe", ("add-config", "delete-config"))
    given.warn_without(("add-config-file",), "alter")
    given.warn_without(("all",), "describe")
    try:
        with connected(given, "incrementalAlterConfigs" if "alter" in given else "describeConfigs") as session:
            if "alter" in given:
                _alter(session, given, entities)
            else:
                from logctl.cli.apache.described_configs import describe

                describe(session, entities, every="all" in given)
    except LogctlError as error:
        if _is_complaint(error):
            raise
        print(f"Error while executing config command with args '{_shown(given.words)}'", file=sys.stderr)
        print(f"{java_class(error)}: {sentence(error)}", file=sys.stderr)
        return 1
    return 0


def _is_complaint(error: LogctlError) -> bool:
    """Is it about the options, and not what the cluster answered?"""
    return isinstance(error, ScriptFailure | Misused) and not isinstance(error, RefusedChange)


def _shown(words: Sequence[str]) -> str:
    """The command line without values that may be secret."""
    return " ".join("(not shown)" if "password" in word or "secret" in word else word for word in words)


# -- changing ----------------------------------------------------------------------------------------------------------


def _check_change(given: GivenOptions, entities: Sequence[ConfiguredEntity]) -> None:
    if any(entity.name is None for entity in entities):
        types = ",".join(entity.type for entity in entities)
        raise ScriptFailure(f"An entity name must be specified with --alter of {types}")
    if "add-config" in given and "add-config-file" in given:
        raise ScriptFailure("Only one of --add-config or --add-config-file must be specified")
    if not given.one_of(("add-config", "add-config-file", "delete-config")):
        raise ScriptFailure(
            "At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter"
        )


def _alter(session: Session, given: GivenOptions, entities: Sequence[ConfiguredEntity]) -> None:
    added = _added(given)
    deleted = [name.strip() for text in given.texts("delete-config") for name in text.split(",") if name.strip()]
    if both := [name for name in deleted if name in added]:
        raise ScriptFailure(f"{both[0]} cannot be in both the added and the deleted settings")
    if "add-config" in given:
        _warn_of_secrets(added)
    if entities[0].type in QUOTA_KINDS:
        _alter_limits(session, entities, added, deleted)
    else:
        _alter_settings(session, entities[0], added, deleted)
    last = entities[-1]
    if last.name:
        print(f"Completed updating config for {last.singular} {last.name}.")
    else:
        print(f"Completed updating default config for {last.type} in the cluster.")


def _added(given: GivenOptions) -> dict[str, str]:
    """What --add-config and its file name. Raises ScriptFailure."""
    from logctl.admin.configs.input import unbracketed

    path, text = given.text("add-config-file"), given.text("add-config")
    if path is not None:
        from logctl.common.files.properties import read

        return {pair.name: pair.value for pair in read(path)}
    found: dict[str, str] = {}
    for pair in () if text is None else re.split(f",{_OUTSIDE_BRACKETS}", text.rstrip(",")):
        name, *values = map(str.strip, re.split(f"={_OUTSIDE_BRACKETS}", pair))
        if len(values) != 1:
            raise ScriptFailure(_FORM)
        found[name] = unbracketed(values[0]).strip()
        if set(found[name]) & set("[]"):
            # Apache's script drops them, and so stores another password or pattern than was given.
            raise ScriptFailure(
                f"The value of {name} has square brackets inside it, but --add-config allows them only around "
                "a whole value; give the setting with --add-config-file"
            )
    return found


def _alter_settings(
    session: Session, entity: ConfiguredEntity, added: Mapping[str, str], deleted: Sequence[str]
) -> None:
    from logctl.admin.configs.input import hidden_secrets

    if entity.type == "topics" and not topic_exists(session, entity.name or ""):
        java = "org.apache.kafka.common.errors.UnknownTopicOrPartitionException"
        raise RefusedChange(f"The topic '{entity.name}' does not exist.", java)
    arguments: dict[str, Any] = {"settings": hidden_secrets(added), "delete_config": deleted}
    if entity.name:
        arguments[_ARGUMENTS[entity.type]] = [entity.name]
    else:
        arguments["broker_defaults"] = True
    change(session, "config set", arguments)


def _warn_of_secrets(added: Mapping[str, str]) -> None:
    from logctl.admin.configs.input import hidden_secrets
    from logctl.client.admin.users import MECHANISMS

    for name, value in hidden_secrets(added).items():
        if name in MECHANISMS or not isinstance(value, str):
            secret = "the password" if name in MECHANISMS else f"the value of {name}"
            warn(f"{secret} is on the command line, where other users can read it; the audit journal omits it")


def _alter_limits(
    session: Session, entities: Sequence[ConfiguredEntity], added: Mapping[str, str], deleted: Sequence[str]
) -> None:
    """Quotas, and passwords of users. Raises ScriptFailure for other names."""
    from logctl.admin.quotas.quotas import LIMITS, ChangeQuota, subject_of
    from logctl.client.admin.users import MECHANISMS

    known = (*LIMITS, *(MECHANISMS if [entity.type for entity in entities] == ["users"] else ()))
    for verb, names in (("added", added), ("deleted", deleted)):
        if unknown := [name for name in names if name not in known]:
            allowed = "quota and SCRAM credential" if len(known) > len(LIMITS) else "quota"
            raise ScriptFailure(
                f"Only {allowed} configs can be {verb} for '{entities[0].type}' using --bootstrap-server. Unexpected "
                f"config names: {','.join(unknown)}"
            )
    if MECHANISMS.keys() & {*added, *deleted}:
        if LIMITS.keys() & {*added, *deleted}:
            raise ScriptFailure(
                "Cannot alter both quota and SCRAM credential configs simultaneously for 'users' using "
                "--bootstrap-server."
            )
        _alter_passwords(session, entities[0].name or "", added, deleted)
        return
    limits = {name: _limit(name, text) for name, text in added.items()}
    subject = subject_of([(QUOTA_KINDS[entity.type], entity.name or None) for entity in entities])
    _refuse_absent(session, subject.parts, deleted)
    carry_out(session, ChangeQuota(subject, {**dict.fromkeys(deleted), **limits}), "logctl quota set")


def _limit(name: str, text: str) -> float:
    is_number = re.fullmatch(r"[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?", text)
    if not is_number or math.isinf(float(text)):
        raise ScriptFailure(f"Cannot parse quota configuration value for {name}: {text}")
    return float(text)


def _refuse_absent(session: Session, parts: Any, taken: Sequence[str]) -> None:
    from logctl.admin.quotas.quotas import list_quotas

    if not taken:
        return
    limits = [quota.limits for quota in list_quotas(session.cluster, session.deadline) if quota.subject.parts == parts]
    absent = [name for name in taken if not limits or name not in limits[0]]
    if absent:
        raise ScriptFailure(f"Invalid config(s): {','.join(absent)}")


def _alter_passwords(session: Session, user: str, added: Mapping[str, str], deleted: Sequence[str]) -> None:
    """All new passwords are checked before the first is set."""
    from logctl.admin.users.users import AlterUser, CreateUser
    from logctl.client.admin.users import list_users

    if not user:
        raise ScriptFailure("The use of --entity-default or --user-defaults is not allowed with User SCRAM Credentials")
    credentials = [_credential(mechanism, text) for mechanism, text in added.items()]
    for mechanism in dict.fromkeys(deleted):
        _delete_password(session, user, mechanism)
    for credential in credentials:
        known = list_users(session.cluster, session.deadline, [user]).users
        carry_out(session, (AlterUser if known else CreateUser)(user, credential), "logctl user alter")


def _credential(mechanism: str, text: str) -> Credential:
    """`text`: 'iterations=8192,password=...'. The password is all that follows, commas and equals signs too."""
    from logctl.admin.users.users import LEAST_ITERATIONS, Credential, Secret

    found = _CREDENTIAL.fullmatch(text)
    if found is None:
        raise ScriptFailure(f"Invalid credential property {mechanism}: write [iterations=N,password=PASSWORD]")
    if ",iterations=" in found["password"]:
        warn(
            f"in the {mechanism} credential, 'iterations=' follows 'password=', so it is read as part of the password, "
            "as in Apache Kafka; write [iterations=N,password=PASSWORD]"
        )
    iterations = LEAST_ITERATIONS if found["iterations"] in (None, "-1") else int(found["iterations"])
    credential = Credential(Secret(found["password"]), mechanism, iterations)
    credential.check()
    return credential


def _delete_password(session: Session, user: str, mechanism: str) -> None:
    from logctl.client.admin.users import list_users

    known = list_users(session.cluster, session.deadline, [user]).users
    if not known or mechanism not in known[0].mechanisms:
        message = "Attempt to delete a user credential that does not exist"
        raise RefusedChange(message, "org.apache.kafka.common.errors.ResourceNotFoundException")
    change(session, "user delete", {"name": user, "mechanism": [mechanism]})
