"""The law of routes: a change gets the same risk, warnings, gates and rules, however it is asked for.

A seed changes topic settings, broker defaults, partitions, replicas, an ACL, a user or a quota. The user is an
administrator or the owner of one prefix, with or without rights on the cluster. Each route's dry run is compared with
the command's, and a refused dry run is repeated with `--override-rules`. Harms are allowed, so that
there are plans whose kinds can be compared.

All routes could be wrong together, so the test also works out what the brokers would do. A change that deletes the
case's records must be destructive, and is refused for a protected topic. A change that makes writes fail must warn.
"""

import json
import re
from contextlib import ExitStack
from random import Random
from typing import NamedTuple

import pytest
from support.change_laws.operator import Crash
from support.change_laws.route_cases import CaseBuilder
from support.change_laws.secured_site import ADMIN, ALLOW, ALLOWED, OPERATOR, OWNER

RISKS = ("safe", "disruptive", "destructive")
SUBJECTS = ("settings", "defaults", "partitions", "replicas", "acls", "users", "quotas")
ROUTES = (
    "state file", "playbook", "undo", "colleague's undo", "saved plan", "edited plan", "stale plan", "colleague's plan",
)  # fmt: skip
"""Each of these is compared with the command."""
LEFT_OUT = {
    ("defaults", "state file"): "state files have no broker settings",
    ("partitions", "undo"): "no change removes partitions",
    ("partitions", "colleague's undo"): "no change removes partitions",
}
_ROUND = (*SUBJECTS, "settings", "settings", "settings")
_OF_THE_ROUTE = re.compile("revert|drift|declared-in-file")
"""The kinds of warnings which say that a state file takes back a direct change, or must follow that change."""
_AIMS = dict.fromkeys(
    ("access-kept", "access-kept-by-cluster", "access-open", "access-withheld", "super-user"), "acls-overlap"
) | dict.fromkeys(("quota-without-logins", "quota-shadowed"), "quota-unused")
_AIMS["user-keeps-access"] = "user-leftovers"
"""The unmet aims of a command, each with its kind in an undo or a state file, whose aim is only the recorded state."""
_OVERRIDE = "--override-rules law"
_FAILED, _DECLINED, _DENIED = 1, 5, 8


class Verdict(NamedTuple):
    """What a dry run says. A field is None if the output does not have it."""

    code: int
    overridden_code: int | None = None
    """The exit code with --override-rules, which lifts a rule but no gate. The fields below are from that run."""
    risk: str | None = None
    kinds: set | None = None
    warnings: set | None = None
    gates: set | None = None


def subject_of(seed):
    return _ROUND[(seed - 1) % len(_ROUND)]


def compare_routes(site, seed):
    """Return how the seed's change breaks the law, and the routes whose plans were compared."""
    random, subject, home = Random(seed), subject_of(seed), f"author-{next(site.numbers)}"
    is_of_topic = subject in ("settings", "partitions")
    user = random.choice((ADMIN, OWNER) if is_of_topic else (ADMIN, ADMIN, ADMIN, OPERATOR, OPERATOR, OWNER))
    with ExitStack() as cleanup:
        site.settle()
        case = getattr(CaseBuilder(site, random, home, cleanup), subject)()
        print(f"seed {seed}, as {user}: {case.request.line} ({case.situation})")
        verdicts = dict(_Routes(site, case, user, home).verdicts())
    command = verdicts.pop("command")
    assert command.code in ((0, _DECLINED) if is_of_topic or user != OWNER else (0, _DECLINED, _DENIED))
    if command.risk:
        assert verdicts.keys() == {route for route in ROUTES if (subject, route) not in LEFT_OUT}
    breaches = [f"{subject}, command: {text}" for text in _overlooked_harm(case, command)]
    for route, verdict in verdicts.items():
        if route == "playbook" and command.overridden_code and verdict.code == _FAILED:
            continue  # `playbook plan` has this exit code for every refusal that is not a rule's
        breaches += [f"{subject}, {route}: {text}" for text in _differences(command, verdict)]
    return breaches, {route for route, verdict in verdicts.items() if verdict.risk and command.risk}


def _differences(command, other):
    for field, expected, found in zip(Verdict._fields, command, other, strict=True):
        if None not in (expected, found) and expected != found:
            if isinstance(found, set):
                yield f"{field} lack {sorted(expected - found)} and add {sorted(found - expected)}"
            else:
                yield f"{field} is {found}, but {expected} for the command"


def _overlooked_harm(case, verdict):
    if verdict.risk and case.deletes_records and verdict.risk != "destructive":
        yield f"records are deleted, but the risk is {verdict.risk}"
    if case.deletes_records and case.is_protected and not verdict.code:
        yield "protected records are deleted, but no rule refuses"
    if verdict.risk and case.refuses_writes and not verdict.kinds:
        yield "writes will be refused, but no consequence warns"


class _Routes:
    def __init__(self, site, case, user, home):
        self._site, self._case, self._user, self._home = site, case, user, home
        self._colleague = f"colleague-of-{home}"

    def verdicts(self):
        """Yield each route with its verdict. A change that a gate or an ACL refuses has only its earlier plan."""
        case, line = self._case, self._case.request.line
        early = self._site.run(f"{line} --dry-run -o json {ALLOW} {_OVERRIDE}", self._user, self._home)
        case.meanwhile()
        self._site.settle()
        command, plan = self._dry_run(line)
        yield "command", command
        yield "playbook", self._playbook()
        if case.state:
            state = self._file("state", {"owner": self._home, **case.state})
            yield "state file", self._dry_run(f"state apply {state} --delete --on-drift revert")[0]
        if case.opposite_id:
            yield "undo", self._dry_run(f"audit undo {case.opposite_id}")[0]
            yield "colleague's undo", self._dry_run(f"audit undo {case.opposite_id}", self._colleague)[0]
        if not early.code:
            yield "stale plan", self._saved("stale", early.json)
        if plan:
            assert plan["steps"], "the case changes nothing"
            yield "saved plan", self._saved("saved", plan)
            steps = [step | {"risk": "safe"} for step in plan["steps"]]
            yield "edited plan", self._saved("edited", plan | {"steps": steps, "consequences": [], "warnings": []})
            yield "colleague's plan", self._taken_over()

    def _dry_run(self, line, home=None):
        """Return the verdict, and the plan unless the change is refused even with --override-rules."""
        first = last = self._run(f"{line} --dry-run {ALLOW}", home)
        if first.code == _DECLINED:
            last = self._run(f"{line} --dry-run {ALLOW} {_OVERRIDE}", home)
        if last.code:
            return Verdict(first.code, last.code), None
        plan = last.json
        gates = {gate for step in plan["steps"] for gate in step["gates"]}
        return Verdict(first.code, 0, *_assessment(plan, plan.get("consequences", ())), gates), plan

    def _playbook(self):
        step = {"change": self._case.request.change, "with": self._case.request.arguments, "allow": ALLOWED}
        path = self._file("playbook", {"name": "law", "description": "One change.", "steps": [step]})
        result = self._run(f"playbook plan {path}")
        if result.code:
            return Verdict(result.code)
        return Verdict(0, None, *_assessment(result.json, result.json["steps"][0]["consequences"]))

    def _saved(self, name, plan):
        return self._dry_run(f"{self._case.request.change} --plan {self._file(name, plan)}")[0]

    def _taken_over(self):
        """Let the command crash before its first step, and return the verdict on a colleague's resume."""
        author = self._site.operator(self._home)
        login = self._site.login_options(self._user)
        with pytest.raises(Crash):
            author.run(f"{self._case.request.line} -y {ALLOW} {_OVERRIDE} {login}", 1)
        verdict, _ = self._dry_run(f"audit resume {author.plan_id}", self._colleague)
        self._site.apply(f"audit undo {author.plan_id}", self._home)  # later cases must find no unfinished work
        return verdict

    def _run(self, line, home=None):
        result = self._site.run(f"{line} -o json", self._user, home or self._home)
        print(f"  {line}: exit {result.code} {re.findall('error: .*', result.err) or ''}")
        return result

    def _file(self, name, document):
        path = self._site.folder / f"{self._home}-{name}.yaml"
        path.write_text(json.dumps(document))
        return path


def _assessment(plan, consequences):
    """Return the risk, the kinds of the warning consequences, and the other warnings without their figures."""
    risk = max((step["risk"] for step in plan["steps"]), key=RISKS.index, default="nothing to do")
    kinds = {_AIMS.get(entry["kind"], entry["kind"]) for entry in consequences if entry["severity"] == "warning"}
    own = (text for text in plan["warnings"] if not any(entry["message"] in text for entry in consequences))
    return risk, {kind for kind in kinds if not _OF_THE_ROUTE.search(kind)}, {re.sub(r"\d+", "N", text) for text in own}
