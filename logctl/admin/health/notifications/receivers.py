"""Sends a notification to one URL through Apprise.

Apprise's log and exceptions can quote a URL or a server's answer, so only an HTTP status is taken from them.
Apprise escapes text for services that take HTML or Markdown. It passes titles and plain text on unchanged, although
chats interpret markup and mentions there too.
"""

from __future__ import annotations

import hashlib
import html
import logging
import re
from collections.abc import Sequence
from contextvars import ContextVar
from typing import Any, Final

from logctl.admin.health.notifications.messages import Notification
from logctl.admin.health.notifications.pagers import pager_of
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.extras import require_packages
from logctl.security.secret_sources import Ask, is_reference, resolve
from logctl.security.secrets import Secret

_VERBATIM: Final = ("NotifyEmail", "NotifyJSON", "NotifyXML", "NotifyForm")
_MARKUP_IN_TEXT: Final = ("NotifyDiscord", "NotifyGuilded", "NotifyMattermost", "NotifySlack", "NotifyZulip")
_ACTIVE_MARKUP: Final = re.compile(r"[@<](?=\S)|\](?=\()|`(?=`)")
_UNFIT_FOR_TITLE: Final = re.compile(r"[^\w .,:;()%'+/-]|(?<=:)/|(?<![^\W_])_")
_TITLE_BYTES: Final = 150
_MARGIN_BYTES: Final = 20
_URL_HINT: Final = "give an Apprise URL, such as slack://..., mailtos://... or, for a webhook, jsons://HOST/PATH"
_reason: ContextVar[str] = ContextVar("reason")


class _ReasonHandler(logging.Handler):
    """Keeps the reason of a failure for the thread that is sending."""

    def emit(self, record: logging.LogRecord) -> None:
        if status := re.search(r"error=(\d{3})\b", record.getMessage()):
            _reason.set(f"HTTP status {status[1]}")


class NotificationReceiver:
    """One URL. `label` names the URL without any part of it. Raises UsageError for an invalid URL."""

    def __init__(self, url: Secret, number: int) -> None:
        self._url = url
        self._service = _service_of(url, number)
        self._kind = type(self._service).__name__
        self.label = f"URL {number} ({self._service.service_name})"
        self.pager = pager_of(self._service, url.reveal())
        self._last: Notification | None = None
        self._reached: set[Any] = set()

    def fingerprint(self, salt: str) -> str:
        """Return a name that identifies the URL, and from which a password is as hard to guess as from its hash."""
        secret, salted = (text.encode(errors="replace") for text in (self._url.reveal(), salt))
        return hashlib.pbkdf2_hmac("sha256", secret, salted, 100_000, 10).hex()

    def send(self, notification: Notification) -> str:
        """Make one attempt, and return a warning or an empty string. Raises OperationFailed."""
        _reason.set("the server cannot be reached, or refuses the login or the message")
        try:
            self._skip_reached_recipients(notification)
            if self._is_accepted(notification):
                self._last = None
                if self.pager and not self.pager.raise_rank(notification):
                    return f"cannot raise the priority of the alert in {self.label}: {_reason.get()}"
                return ""
        except Exception as error:  # each service fails in its own way
            _reason.set(f"Apprise raised {type(error).__name__}")
        raise OperationFailed(f"cannot notify {self.label}: {_reason.get()}")

    def _is_accepted(self, notification: Notification) -> bool:
        if self.pager and self._service.title_maxlen <= 0:  # Apprise puts the title before the body
            notification = notification.without_heading()
        title, body = self._texts(notification)
        if self.pager:
            return self.pager.send(notification, title, body)
        return bool(self._service.notify(body=body, title=title, notify_type=notification.type, body_format="text"))

    def _skip_reached_recipients(self, notification: Notification) -> None:
        """Keep a retry from repeating the message to the URL's other recipients. Apprise does that only within its own
        retries, and has no public interface for it."""
        from apprise.plugins import base

        if notification != self._last:
            self._last, self._reached = notification, set()
        if tracker := getattr(base, "_delivery_tracker", None):
            tracker.set(self._reached)

    def _texts(self, notification: Notification) -> tuple[str, str]:
        """Return the title and the body within the service's limits, which Apprise does not apply by default."""
        from apprise import NotifyFormat
        from apprise.conversion import convert_between

        service = self._service
        form = service.resolve_format(NotifyFormat.TEXT)
        title_bytes = min(_TITLE_BYTES, service.title_maxlen if service.title_maxlen > 0 else service.body_maxlen // 2)
        title = _UNFIT_FOR_TITLE.sub("?", notification.title).encode()[:title_bytes].decode(errors="ignore")

        def fits(body: str) -> bool:
            text = title + self._inert(body, form)
            converted = convert_between(NotifyFormat.TEXT, form, text)  # type: ignore[no-untyped-call]
            return bool(len(converted.encode()) + _MARGIN_BYTES <= service.body_maxlen)

        return title, self._inert(notification.body(fits), form)

    def _inert(self, body: str, form: str) -> str:
        """Return the body with a zero-width space in each mention, tag and link, and for some chats as a code block."""
        if self._kind in _VERBATIM:
            return body
        body = _ACTIVE_MARKUP.sub("\\g<0>\u200b", body)
        if form != "text" or self._kind not in _MARKUP_IN_TEXT:
            return body
        return f"```\n{html.escape(body, quote=False) if self._kind == 'NotifySlack' else body}\n```"


def receivers_of(sources: Sequence[str], ask: Ask) -> list[NotificationReceiver]:
    """Return a receiver for each URL. A source is a URL, or names a secret with one URL a line. Raises UsageError."""
    require_packages("--notify", {"apprise": "apprise"})
    log = logging.getLogger("apprise")
    log.propagate, log.handlers = False, [_ReasonHandler(logging.WARNING)]
    urls: list[str] = []
    for source in sources:
        if is_reference(source) and "://" in source:  # the error of a missing variable would quote the URL
            raise UsageError("--notify: a URL stands in place of a variable or file", "write env:NAME without a $")
        lines = [line.strip() for line in resolve(source, "--notify", ask).reveal().splitlines()]
        if not (found := [line for line in lines if line and not line.startswith("#")]):
            raise UsageError(f"--notify: {source if is_reference(source) else 'the value'} has no URL", _URL_HINT)
        urls += found
    return [NotificationReceiver(Secret(url), number) for number, url in enumerate(dict.fromkeys(urls), 1)]


def _service_of(url: Secret, number: int) -> Any:
    from apprise import Apprise, AppriseAsset

    if re.search(r"[\s,]\w+://", url.reveal()):  # the first server would get the second URL as its path
        raise UsageError(f"--notify: URL {number} contains a second URL", "give one URL a line, or repeat --notify")
    asset = AppriseAsset(app_id="logctl", app_desc="logctl", image_url_mask="", image_url_logo="")
    try:
        service = Apprise.instantiate(url.reveal(), asset)
    except Exception:  # each service has its own parser
        service = None
    if service is None:
        raise UsageError(f"--notify: Apprise does not accept URL {number}", _URL_HINT)
    return service
