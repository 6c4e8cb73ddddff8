"""Masks the settings of a connector: a value is shown only if it is known to be harmless.

Harmless are a reference to a config provider (`${file:PATH:KEY}`), `true` and `false`, a number under the name of a
quantity, and a list of plain words under a name such as `topics` or `snapshot.mode`. Of a URL, the scheme, the hosts, a
database's name and harmless parameters are shown. A plugin's type PASSWORD and a name that suggests a secret overrule
these forms, and a context can name further settings of either kind.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.common.patterns import matches, matches_either_reading
from logctl.security.secrets import HIDDEN, Secret, looks_secret
from logctl.services.connect.model.masked_texts import REFERENCE, embedded_secrets, parts_of

_NEVER_SECRET: Final = ("name", "connector.class", "tasks.max", "topics", "topics.regex", "transforms", "predicates")
_SECRET_NAME: Final = re.compile(
    r"(^|[._-])(pwd|pass|authorization|user\.info|keyfile|(access|account|private|license|sas|auth)[._-]?key)$"
    r"|(auth|access|session|refresh|bearer|sas)token$"
)
_QUANTITIES: Final = """
attempts backoff bytes capacity count days delay factor hours interval length level limit max millis min minutes ms
partitions port rate records requests retries rows s scale sec seconds secs size tasks threads threshold timeout
version
"""
_PLAIN_SETTINGS: Final = """
acks action behavior blacklist bucket catalog charset class classes codec collection collections column columns
compatibility converter database databases dataset db dbname delimiter dialect dir directory encoding engine exclude
field fields file filename format handling host hostname hosts include index keyspace level locale location mapping
mechanism method mode name namespace partitioner pattern policy precision predicate predicates prefix project protocol
queue regex region renames replacement reset schema schemas separator servers sslmode strategy suffix table tables
timezone tolerance topic topics transforms type types unit version whitelist
application.id client.id group.id server.id exclude.list include.list connection.user connection.username database.user
"""
_HARMLESS_FORMS: Final = tuple(
    (tuple(f".{ending}" for ending in endings.split()), re.compile(form))
    for endings, form in (
        (_QUANTITIES, r"-?[0-9.]+ ?[A-Za-z]{0,7}"),
        (_PLAIN_SETTINGS, r"""(?!.*://|.*\$\{[^}]*:-)(?:, +|[^\s=@;"'])+"""),
    )
)
"""How the names of harmless settings end, and the form of their values."""
_HEADER_VALUE: Final = re.compile(
    r"\.headers?\.(?!converter\b|(?:class|content\.type|delimiter|encoding|fields?|format|format\.class|mode|names?"
    r"|prefix|separator|size)$)"
)
"""In `http.header.X-Client-Id`, the last words name a header, and say nothing about its value."""
_ALIAS: Final = re.compile(r"^(?:transforms|predicates)\.[^.]+\.")
_LOGIN_PLACE: Final = re.compile(
    r"\.(?:catalog|databases?|db|dbname|hosts?|hostname|keyspace|schema|servers|user|username)(?:\.name)?$"
)
_LOGIN: Final = re.compile(r"(?:^|, *)(?!env:|file:|keyring:)[\w.$#-]+(?:/|:(?![0-9]{1,5}(?:,|$)|\$\{))")
"""USER/PASSWORD or USER:PASSWORD, which some drivers accept in place of a name."""
_RANDOM: Final = re.compile(r"(?=[A-Za-z]*[0-9]+[A-Za-z]+[0-9])[A-Za-z0-9]{16}")
"""Letters and digits as they alternate in a generated key."""
_HOST: Final = rf"(?:{REFERENCE.pattern}|[\w.-]|\[[0-9a-fA-F:]+\])+(?::(?:[0-9]{{1,5}}|{REFERENCE.pattern}))?"
_URL: Final = re.compile(
    rf"(?P<scheme>(?:jdbc:)?[a-z][a-z0-9+.-]*://)(?:(?P<user>(?:(?>{REFERENCE.pattern}|[^/?#;]))*)@)?(?P<hosts>(?>{_HOST})(?:,(?>{_HOST}))*)"
    rf"(?P<path>/(?:{REFERENCE.pattern}|[^?;@])*+)?(?:(?P<mark>[?;])(?P<parameters>[^@]*))?"
)
_DATABASE_SCHEMES: Final = ("jdbc:", "postgres", "mysql", "mongodb", "redis")
_TRACED_LENGTH_MIN: Final = 4
"""A shorter value of a setting that is merely unknown is not masked in texts: '1' is also a line number."""
_EMBEDDED_LENGTH_MIN: Final = 3
"""A shorter password inside a value is masked in texts only by its form: 'a' is also a word."""


class MaskingRules(NamedTuple):
    """`passwords`: the settings that the connector's plugins declare as PASSWORD. `are_types_unknown`: the worker
    withholds the types, so nearly every setting is masked. `masked`, `shown`: the context's shell patterns of names."""

    passwords: frozenset[str] = frozenset()
    are_types_unknown: bool = False
    masked: tuple[str, ...] = ()
    shown: tuple[str, ...] = ()

    def joined(self, other: MaskingRules) -> MaskingRules:
        are_unknown = self.are_types_unknown or other.are_types_unknown
        return self._replace(passwords=self.passwords | other.passwords, are_types_unknown=are_unknown)

    def is_secret(self, name: str) -> bool:
        """Whether the setting is known to hold a secret, which is more than not being known as harmless."""
        if name in self.passwords or matches(name, self.masked):
            return True
        return looks_secret(name.lower()) or _SECRET_NAME.search(name.lower()) is not None


DEFAULT_RULES: Final = MaskingRules()


def is_harmless(name: str, value: str, rules: MaskingRules = DEFAULT_RULES) -> bool:
    """Whether the value is shown whole. A URL is not harmless in this sense: `masked_value` judges its parts."""
    if not value or REFERENCE.fullmatch(value):
        return True
    if _is_masked_whole(name, rules):
        return False
    if name in _NEVER_SECRET or value.lower() in ("true", "false") or matches(name, rules.shown):
        return True
    words = "." + re.sub(r"[_-]|(?<=[a-z])(?=[A-Z])", ".", _ALIAS.sub("", name)).lower()
    if _HEADER_VALUE.search(words) or (_LOGIN_PLACE.search(words) and _LOGIN.search(value.strip())):
        return False
    is_plain = any(words.endswith(endings) and form.fullmatch(value.strip()) for endings, form in _HARMLESS_FORMS)
    return is_plain and not _RANDOM.search(value)


def masked_value(name: str, value: str, rules: MaskingRules = DEFAULT_RULES) -> str:
    if is_harmless(name, value, rules):
        return value
    url = None if _is_masked_whole(name, rules) else _URL.fullmatch(value)
    return HIDDEN if url is None or _RANDOM.search(url["hosts"]) else _masked_url(url)


def masked_config(config: Mapping[str, str], rules: MaskingRules) -> dict[str, str]:
    return {name: masked_value(name, value, rules) for name, value in config.items()}


def guarded(name: str, value: str, rules: MaskingRules) -> str | Secret:
    """The value for the arguments of a step: a Secret if any part of it is masked, so that no plan stores it."""
    return value if masked_value(name, value, rules) == value else Secret(value)


def revealed(value: str | Secret) -> str:
    return value.reveal() if isinstance(value, Secret) else value


def secrets_in(config: Mapping[str, str], rules: MaskingRules = DEFAULT_RULES) -> frozenset[Secret]:
    """What to mask in a text that may quote these settings: the masked values, and the parts of them."""
    found: set[str] = set()
    for name, value in config.items():
        masked = masked_value(name, value, rules)
        if masked == value:
            continue
        whole = {value, value.strip()} if masked == HIDDEN else set()
        parts = (part for part in parts_of(value) if part not in masked)
        embedded = (text for text in embedded_secrets(value) if len(text) >= _EMBEDDED_LENGTH_MIN)
        found.update(embedded, whole if rules.is_secret(name) else ())
        found.update(text for text in (*whole, *parts) if len(text) >= _TRACED_LENGTH_MIN)
    return frozenset(Secret(text) for text in found if text and text != HIDDEN)


def _is_masked_whole(name: str, rules: MaskingRules) -> bool:
    if matches_either_reading(name, rules.masked):
        return True
    return rules.is_secret(name) or (rules.are_types_unknown and name not in _NEVER_SECRET)


def _masked_url(url: re.Match[str]) -> str:
    """The parameters are masked together, because a password may contain their separator."""
    user, path, parameters = url["user"], (url["path"] or "")[1:], url["parameters"] or ""
    is_database = url["scheme"].startswith(_DATABASE_SCHEMES)
    pairs = (pair.partition("=") for pair in re.split("[&;]", parameters) if pair)
    are_harmless = all(value and is_harmless(re.sub("^user$", "database.user", key), value) for key, _, value in pairs)
    text = url["scheme"]
    if user is not None:
        text += f"{user if REFERENCE.fullmatch(user.partition(':')[2] or user) else HIDDEN}@"
    text += url["hosts"]
    if url["path"]:
        text += f"/{path if is_harmless('database' if is_database else '', path) else HIDDEN}"
    return text + (url["mark"] or "") + (parameters if are_harmless else HIDDEN)
