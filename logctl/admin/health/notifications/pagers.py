"""How each pager identifies, ranks and closes an alert, and where logctl must correct Apprise's requests.

Apprise's plugins name the alert's key differently, and by default derive the key from the title, which differs between
a problem's beginning and its end. Any plugin with the arguments `dedup` and `action` counts as a pager.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple
from urllib.parse import parse_qs

from logctl.admin.health.notifications.messages import Notification


class PagerKind(NamedTuple):
    """`key`: the plugin's attribute that identifies an alert; empty if the plugin cannot close an alert.
    `rank`: the argument of the URL, and the attribute, that ranks an alert; empty if the service has no ranks.
    `ranks`: the values for a warning and for a critical problem; None if Apprise chooses the values.
    `merges`: a second message with the key of an open alert opens no second alert.
    `has_alerts_api`: the service has Opsgenie's API, and logctl closes the alert with a request of its own."""

    key: str = ""
    rank: str = ""
    ranks: tuple[object, object] | None = None
    merges: bool = True
    has_alerts_api: bool = False


_OPENS_ONLY: Final = PagerKind(merges=False)
_KINDS: Final = {
    "NotifyAmonit": PagerKind("alias", "priority", ("P3", "P1")),
    "NotifyBetterStack": _OPENS_ONLY,
    "NotifyFireHydrant": PagerKind("dedup", "level"),
    "NotifyILert": PagerKind("dedup", "priority", ("low", "high")),
    "NotifyIncidentIO": PagerKind("dedup", "metadata", ({"severity": "warning"}, {"severity": "critical"})),
    "NotifyJira": PagerKind("alias", "priority", (3, 1), has_alerts_api=True),
    "NotifyOpsgenie": PagerKind("alias", "priority", (3, 1), has_alerts_api=True),
    "NotifyOpsiMate": PagerKind("dedup", "severity"),
    "NotifyPagerDuty": PagerKind("dedup", "severity"),
    "NotifyPagerTree": PagerKind("thirdparty", "urgency", ("medium", "critical")),
    "NotifySIGNL4": PagerKind("external_id", merges=False),
    "NotifySpike": _OPENS_ONLY,
    "NotifySplunk": PagerKind("entity_id", "mapping"),
    "NotifySquadcast": PagerKind("dedup", "priority", ("P3", "P1"), merges=False),
    "NotifyXMatters": _OPENS_ONLY,
}


class Pager:
    """Sends through a pager's plugin. A rank that the URL sets applies to every alert."""

    def __init__(self, service: Any, kind: PagerKind, url: str) -> None:
        self.can_close = bool(kind.key)
        self.can_remind = kind.merges
        self._service = service
        self._kind = kind
        self._has_fixed_rank = kind.rank in parse_qs(url.partition("?")[2].lower())
        self._has_own_source = getattr(service, "source", None) != "Apprise"
        self._metadata = getattr(service, "metadata", {})
        self._replace_actions()

    def limits(self, *, reminds: bool) -> list[str]:
        """Return what the operator must know at the start of a watch."""
        limits = []
        if not self.can_close:
            limits.append("logctl cannot close alerts there and sends no ends, so close each alert by hand")
        if not self._kind.rank:
            limits.append("a critical problem ranks no higher than a warning there")
        elif self._has_fixed_rank:
            limits.append(f"the URL sets '{self._kind.rank}', so a critical problem ranks no higher than a warning")
        elif self._kind.ranks and self._kind.ranks[0] == "low":
            limits.append("a warning, such as a stalled group, has low priority and may not ring; ?priority=high rings")
        if reminds and not self.can_remind:
            limits.append("--remind does not apply, because each reminder could open another alert")
        return limits

    def send(self, notification: Notification, title: str, body: str) -> bool:
        """Open, update or close the notification's alert, and return whether the service accepted the request."""
        service, kind = self._service, self._kind
        if kind.has_alerts_api and notification.type == "success":
            return self._change("post", notification, "close", {"source": service.app_desc, "note": body})
        if kind.key:
            setattr(service, kind.key, notification.alert)
        if kind.ranks and not self._has_fixed_rank:
            rank = kind.ranks[notification.type == "failure"]
            setattr(service, kind.rank, rank | self._metadata if isinstance(rank, dict) else rank)
        if notification.cluster and not self._has_own_source:
            service.source = notification.cluster
        return bool(service.notify(body=body, title=title, notify_type=notification.type, body_format="text"))

    def raise_rank(self, notification: Notification) -> bool:
        """Raise the priority of an open alert that has become critical, and return False if the service refuses.
        Opsgenie and Jira only count a repeated alert, and keep its first priority."""
        is_critical_update = notification.is_update and notification.type == "failure"
        if not self._kind.has_alerts_api or self._has_fixed_rank or not is_critical_update:
            return True
        return self._change("put", notification, "priority", {"priority": f"P{self._service.priority}"})

    def _replace_actions(self) -> None:
        """Override the arguments of the URL with which an end would not close the alert."""
        from apprise import NotifyType

        service = self._service
        if self._kind.has_alerts_api:
            service.action = "new"
            service.batch_size = service.default_batch_size  # a second request with the alias would add no responder
        elif hasattr(service, "action"):
            service.action = "map"
        if self._kind.key == "entity_id":
            service.mapping[NotifyType.SUCCESS] = "RECOVERY"
        if self._kind.key == "external_id":
            service.status = None

    def _change(self, method: str, notification: Notification, change: str, fields: dict[str, str]) -> bool:
        """Change an alert by its alias. Apprise would name the alert by the id of a request, which finds no alert."""
        import requests
        from apprise.plugins.jira import JIRA_API_LOOKUP, NotifyJira
        from apprise.plugins.opsgenie import OPSGENIE_API_LOOKUP

        service = self._service
        regions = JIRA_API_LOOKUP if isinstance(service, NotifyJira) else OPSGENIE_API_LOOKUP
        url = f"{regions[service.region_name]}/{notification.alert}/{change}"
        is_accepted, _ = service._fetch(getattr(requests, method), url, fields, {"identifierType": "alias"})
        return bool(is_accepted)


def pager_of(service: Any, url: str) -> Pager | None:
    """Return the pager of Apprise's plugin, or None for a service that has no alerts."""
    kind = _KINDS.get(type(service).__name__)
    if kind is None and {"dedup", "action"} <= service.template_args.keys():
        kind = PagerKind("dedup")
    if kind is None or getattr(service, "mode", None) == "logs":  # Better Stack also collects logs
        return None
    return Pager(service, kind, url)
