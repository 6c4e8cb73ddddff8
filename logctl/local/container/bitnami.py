"""The users, certificates and cluster id that Bitnami's image derives from its own variables and folders.

That image has a well-known default password. Here, a user exists only if its password is given.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

from logctl.common.errors import UsageError
from logctl.common.files.sizes import SETTINGS_MAX_BYTES
from logctl.common.files.text import read_text
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.local.container.jaas_file import login_entry
from logctl.local.container.variables import BITNAMI_PREFIX
from logctl.security.secrets import Secret

_SECURITY_VARIABLE: Final = re.compile(
    r"KAFKA_(CLIENT_(USERS|PASSWORDS)|(INTER_BROKER|CONTROLLER)_(USER|PASSWORD)|CERTIFICATE_PASSWORD"
    r"|TLS_(TYPE|TRUSTSTORE_FILE|(\w+_)?CLIENT_AUTH))(_FILE)?"
)
_COMMAND_VARIABLE: Final = re.compile(r"(KAFKA_)?(BROKER_ID|NODE_ID|CONTROLLER_QUORUM_VOTERS)_COMMAND")
_FORMAT_VARIABLES: Final = ("KAFKA_KRAFT_CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_INITIAL_CONTROLLERS")
MECHANISMS: Final = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
_ENABLED: Final = "sasl.enabled.mechanisms"


class Bitnami:
    """`describes_node`: the variables were written for Bitnami's image, so its defaults apply. `names`: the
    variables that belong to this class."""

    def __init__(self, variables: Mapping[str, str], root: Path) -> None:
        """Raises UsageError for a variable that holds a command."""
        self._variables = variables
        self._root = root
        self._read_names: set[str] = set()
        self.describes_node = "KAFKA_PROCESS_ROLES" not in variables and any(
            name.startswith((BITNAMI_PREFIX, "KAFKA_ENABLE_KRAFT", "KAFKA_KRAFT_CLUSTER_ID")) for name in variables
        )
        self._has_logins = self.describes_node or self.mounted("server.properties") is not None
        self._remarks: list[str] = []
        self.names = set(filter(_SECURITY_VARIABLE.fullmatch, variables))
        file = root / "bitnami/kafka/config/server.properties"
        if _may_exist(file) and (replaced := {name for name in variables if name.startswith(BITNAMI_PREFIX)}):
            self.names |= replaced
            self._read_names |= replaced
            self._remarks.append(f"{', '.join(sorted(replaced))}: no effect, because {file} is mounted")
        self.cluster_id = self.initial_controllers = ""
        if self.describes_node:
            self.names |= variables.keys() & _FORMAT_VARIABLES
            older_id, newer_id, self.initial_controllers = map(self._text, _FORMAT_VARIABLES)
            self.cluster_id = older_id or newer_id
            for name in filter(_COMMAND_VARIABLE.fullmatch, variables):
                raise UsageError(
                    f"{name}: this image does not run commands from variables",
                    "export the value in the container's command, and then run /etc/kafka/docker/run",
                )

    def mounted(self, name: str) -> Path | None:
        """Return the file of that name in Bitnami's folders for settings."""
        paths = (self._root / folder / name for folder in ("bitnami/kafka/config", "opt/bitnami/kafka/config"))
        return next(filter(_may_exist, paths), None)

    def tls_entries(self, protocols: Mapping[str, str]) -> Iterator[ConfigFileEntry]:
        """Yield the defaults of the TLS listeners. `protocols`: that of each listener. Raises UsageError."""
        listeners = [name for name in protocols if protocols[name].endswith("SSL")]
        if not listeners:
            return
        stores = list(self._stores())
        yield from stores
        if client_auth := self._text("KAFKA_TLS_CLIENT_AUTH") or ("required" if stores else ""):
            yield ConfigFileEntry("ssl.client.auth", client_auth, "KAFKA_TLS_CLIENT_AUTH")
        for listener in listeners:
            if client_auth := self._text(variable := f"KAFKA_TLS_{listener}_CLIENT_AUTH"):
                yield ConfigFileEntry(f"listener.name.{listener.lower()}.ssl.client.auth", client_auth, variable)

    def _stores(self) -> Iterator[ConfigFileEntry]:
        kind = self._text("KAFKA_TLS_TYPE").upper() or "JKS"
        keystore = self.mounted(f"certs/kafka.keystore.{kind.lower()}")
        if keystore is None:
            return
        truststore = self._text("KAFKA_TLS_TRUSTSTORE_FILE") or keystore.with_stem("kafka.truststore")
        password = self._text("KAFKA_CERTIFICATE_PASSWORD")
        texts = {"keystore.type": kind, "truststore.type": kind, "truststore.location": str(truststore)}
        texts["key.password"] = password
        if kind == "PEM":
            for name, file in (("key", keystore.with_suffix(".key")), ("certificate.chain", keystore)):
                texts[f"keystore.{name}"] = read_text(str(file), "KAFKA_TLS_TYPE", max_bytes=SETTINGS_MAX_BYTES)
        else:
            texts["keystore.location"] = str(keystore)
            texts["keystore.password"] = texts["truststore.password"] = password
        yield from (ConfigFileEntry(f"ssl.{name}", text, str(keystore.parent)) for name, text in texts.items() if text)

    def logins(self, listeners: list[str], texts: Mapping[str, str]) -> tuple[list[ConfigFileEntry], dict[str, Secret]]:
        """Return the login modules of the SASL `listeners`, and the SCRAM users of a new cluster. Raises UsageError."""
        entries: list[ConfigFileEntry] = []
        scram_users: dict[str, Secret] = {}
        if not self._has_logins:
            return entries, scram_users
        nodes_use_scram = texts.get("sasl.mechanism.inter.broker.protocol", "").startswith("SCRAM")
        controllers = texts.get("controller.listener.names", "").upper().replace(",", " ").split()
        inter_broker = texts.get("inter.broker.listener.name") or texts.get("security.inter.broker.protocol", "")
        for listener in listeners:
            prefix = f"listener.name.{listener.lower()}."
            enabled = texts.get(prefix + _ENABLED) or texts.get(_ENABLED, "")
            has_module = any(re.fullmatch(rf"({re.escape(prefix)}.*)?sasl\.jaas\.config", name) for name in texts)
            if listener in controllers:
                users = own = self._node_user("CONTROLLER", "controller_user")
                stored_users = {}
                if not own and not has_module and texts.get("sasl.mechanism.controller.protocol") == "PLAIN":
                    raise UsageError(
                        f"listener {listener} requires a login, but this node has no password for it",
                        "set KAFKA_CONTROLLER_PASSWORD; there is no default password",
                    )
                if own and (enabled := texts.get("sasl.mechanism.controller.protocol", enabled)):
                    entries.append(ConfigFileEntry(prefix + _ENABLED, enabled, "KAFKA_CONTROLLER_USER"))
            else:
                own = self._node_user("INTER_BROKER", "user") if listener == inter_broker.upper() else {}
                clients = self._client_users()
                users = clients | own
                stored_users = users if nodes_use_scram else clients
                if not clients and not has_module:
                    self._remarks.append(
                        f"warning: the variables give listener {listener} no user for clients; set KAFKA_CLIENT_USERS "
                        "and KAFKA_CLIENT_PASSWORDS, because there is no default password"
                    )
            for mechanism in (name for name in MECHANISMS if users and name in enabled):
                options = next(({"username": name, "password": password} for name, password in own.items()), {})
                if mechanism == "PLAIN":
                    options |= {f"user_{name}": password for name, password in users.items()}
                else:
                    scram_users |= {name: Secret(password) for name, password in stored_users.items()}
                entries.append(login_entry(listener, mechanism, options, "the users in Bitnami's variables"))
        return entries, scram_users

    def _client_users(self) -> dict[str, str]:
        names, passwords = (
            re.findall(r"[^,;\s]+", self._text(f"KAFKA_CLIENT_{end}")) for end in ("USERS", "PASSWORDS")
        )
        names = names or (["user"] if passwords else [])
        if len(names) != len(passwords):
            raise UsageError(
                "KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS have different numbers of items",
                "give a password for each user, separated by commas; there is no default password",
            )
        return dict(zip(names, passwords, strict=True))

    def _node_user(self, role: str, default_name: str) -> dict[str, str]:
        password = self._text(f"KAFKA_{role}_PASSWORD")
        return {self._text(f"KAFKA_{role}_USER") or default_name: password} if password else {}

    def _text(self, variable: str) -> str:
        """Return the content of the file that VARIABLE_FILE names, or else the variable's value."""
        self._read_names |= {variable, f"{variable}_FILE"}
        if path := self._variables.get(f"{variable}_FILE"):
            return read_text(path, f"{variable}_FILE", max_bytes=SETTINGS_MAX_BYTES).rstrip("\n")
        return self._variables.get(variable, "")

    def remarks(self) -> Iterator[str]:
        """Yield sentences about variables without effect, missing users and init scripts."""
        yield from self._remarks
        if unused := sorted(self.names - self._read_names):
            scope = "" if self._has_logins else "; Bitnami's logins apply only to a node that KAFKA_CFG_* describes"
            yield f"{', '.join(unused)}: no effect, because no listener uses these logins or certificates{scope}"
        for script in sorted(self._root.glob("docker-entrypoint-initdb.d/*.sh")):
            yield f"{script}: no effect, because this image runs no init scripts; run the script in another container"


def _may_exist(path: Path) -> bool:
    """Return whether the file exists or its folder is closed to this user, which reading the file then reports."""
    return os.path.exists(path) or (os.path.isdir(path.parent) and not os.access(path.parent, os.X_OK))
