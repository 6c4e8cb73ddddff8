"""The law of missing answers: when a request is denied, late or lost, a command keeps its findings or reports a gap.

The risk never gets lower, a refusal stays, and a denial is never reported as a timeout. Most cases wait for a timeout,
so several run at once, through `logctl.api`. On a busy machine more answers are late, for which the law holds too.
"""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from random import Random
from typing import NamedTuple

from confluent_kafka import Producer
from support.change_laws.lossy_proxy import LossyProxy, Outage
from support.change_laws.probes import BLOCKED_TOPIC, GROUP, PROBES, PROTECTED_TOPIC, TOPIC, TRANSACTION, gaps
from support.change_laws.routes import RISKS
from support.change_laws.secured_site import ADMIN, CLUSTER_RIGHTS, DAY_MS, OPERATOR, OWNER
from support.command_runner import run_command
from support.waiting import wait_until

from logctl import api

TIMEOUT_S = 2.0
"""The timeout during an outage."""
_PATIENT_S = 60.0
_DENIALS = {
    "no-records": "read topic shop.*",
    "no-topic-settings": "describe_configs topic shop.*",
    "no-commit-log": "read topic __consumer_offsets",
    "no-rules": "read topic _logctl_rules",
    "no-group": "describe group shop.*",
    "no-cluster": "describe broker kafka-cluster",
    "no-broker-settings": "describe_configs broker kafka-cluster",
}
"""Users who have all rights but one."""
RESTRICTED_USERS = (OWNER, OPERATOR, *_DENIALS)
_OF_CONNECTIONS = ("ApiVersions", "SaslHandshake", "SaslAuthenticate")


class Answer(NamedTuple):
    findings: dict
    gaps: set
    risk: str | None = None
    errors: tuple = ()
    """The command's failure, or the failures of the missing parts."""


@contextmanager
def shop_with_findings(site):
    """Create unread records, a protected topic and an open transaction, and yield a proxy in front of the brokers."""
    with ExitStack() as cleanup:
        for user, denial in _DENIALS.items():
            site.add_user(user, "all topic *", "all group *", "all transactional_id *", CLUSTER_RIGHTS)
            site.add_acls(user, denial, permission="deny")
        site.add_user("billing", f"read topic {TOPIC}", f"read group {GROUP}")
        for topic in TOPIC, BLOCKED_TOPIC, PROTECTED_TOPIC:
            site.create_topic(topic, {"min.insync.replicas": 2})
            cleanup.callback(site.delete_topic, topic)
            site.write(topic, "ab-ab-ab-a", age_ms=DAY_MS)
        site.commit(GROUP, TOPIC, 1)
        producer = Producer(site.client_settings | {"transactional.id": TRANSACTION, "transaction.timeout.ms": DAY_MS})
        cleanup.callback(producer.close)
        producer.init_transactions(_PATIENT_S)
        producer.begin_transaction()
        cleanup.callback(producer.abort_transaction, _PATIENT_S)
        producer.produce(BLOCKED_TOPIC, b"open")
        producer.list_topics(BLOCKED_TOPIC, _PATIENT_S)
        assert not producer.flush(_PATIENT_S)
        site.settle()
        yield Examiner(site, cleanup.enter_context(closing(LossyProxy(site.bootstrap))))


class Examiner:
    """A case is the name of a probe and a fault, which is an `Outage` or a restricted user."""

    def __init__(self, site, proxy):
        self._site, self._proxy, self._baselines = site, proxy, {}

    def add_context(self):
        """Save the route through the proxy in the test's home."""
        mappings = (f"--map-address={broker}={proxy}" for broker, proxy in self._proxy.address_map.items())
        result = run_command("context", "add", "lossy", "-b", self._site.bootstrap, *mappings)
        assert result.code == 0, result.err

    def case_of(self, seed):
        random, name = Random(seed), list(PROBES)[(seed - 1) % len(PROBES)]
        if random.random() < 0.35:
            return name, random.choice(RESTRICTED_USERS)
        self._baseline(name)
        requests = sorted(self._proxy.requests[name])
        chosen = random.choice(sorted({api_name for api_name, _ in requests}.difference(_OF_CONNECTIONS)))
        outage = Outage(chosen, random.choice((None, None, 0.6 * TIMEOUT_S, _PATIENT_S)))
        if random.random() < 0.3:
            outage = outage._replace(brokers=(random.choice([at for api_name, at in requests if api_name == chosen]),))
        return name, outage

    def breaches(self, cases):
        """Return for each case how it breaks the law."""
        for name, _ in cases:
            self._baseline(name)
        with ThreadPoolExecutor(8) as pool:
            return list(pool.map(lambda case: self._examine(*case), cases))

    def _baseline(self, name):
        def has_finding():
            answer = self._baselines[name] = self._ask(name, name, ADMIN, _PATIENT_S)
            return answer.findings.get(PROBES[name].expected)

        if name not in self._baselines:
            wait_until(has_finding, lambda: f"the finding of `{name}` in {self._baselines.pop(name)}")

    def _examine(self, name, fault):
        client_id, is_denial = f"case-{next(self._site.numbers)}", not isinstance(fault, Outage)
        if is_denial:
            answer = self._ask(name, client_id, fault, _PATIENT_S)
        else:
            self._proxy.outages[client_id] = fault
            answer = self._ask(name, client_id, ADMIN, TIMEOUT_S)
        print(f"{name}, {fault}: {answer}\n", end="")
        return [f"{name}, {fault}: {text}" for text in _breaches(self._baselines[name], answer, is_denial)]

    def _ask(self, name, client_id, user, timeout_s):
        probe, properties = PROBES[name], self._site.login(user) | {"client.id": client_id}
        with api.connect(context="lossy", properties=properties, timeout_s=timeout_s) as kafka:
            try:
                result = probe.call(kafka)
                document = result.document() if isinstance(result, api.Plan) else getattr(result, "document", result)
            except api.IncompleteRead as failure:
                return Answer({}, set(), errors=tuple(failure.errors.values()) or (failure,))
            except api.LogctlError as failure:
                return Answer({"declined": isinstance(failure, api.Declined)}, set(), errors=(failure,))
        risk = max((step["risk"] for step in document.get("steps", ())), key=RISKS.index, default=None)
        return Answer(probe.findings(document), gaps(document), risk)


def _breaches(whole, answer, is_denial):
    if is_denial and any(isinstance(error, api.DeadlineExceeded | api.Unreachable) for error in answer.errors):
        yield "the denial is reported as a timeout"
    if answer.errors:
        return
    if whole.errors:
        yield "the change is no longer refused"
        return
    if whole.risk and RISKS.index(answer.risk or "safe") < RISKS.index(whole.risk):
        yield f"the risk falls from {whole.risk} to {answer.risk}"
    lost = [name for name, value in whole.findings.items() if answer.findings.get(name, "absent") not in (value, None)]
    if lost and answer.gaps <= whole.gaps:
        yield f"no field reports a gap, but these findings are lost: {lost}"
