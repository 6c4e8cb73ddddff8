"""The CPU time of the consequences of 100 ACL changes, on a node with 10,000 ACLs and 3,000 topics.

    .venv/bin/python tests/bench/acl_consequences.py

The time is that of this process: it includes reading and decoding the ACLs and topics. 500 users have ACLs on single
topics and on the prefixes of 100 teams, and 20 users have ACLs on every topic.
"""

import random
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from support.clusters.node import running_node  # noqa: E402
from support.command_runner import run_command  # noqa: E402

from logctl.admin.acls.acls import granting, revoking  # noqa: E402
from logctl.admin.acls.consequences import acl_consequences  # noqa: E402
from logctl.admin.acls.rules import Rule, entry_of  # noqa: E402
from logctl.admin.changes.operation import Plan  # noqa: E402
from logctl.admin.contexts.session import ClusterTarget, open_session  # noqa: E402
from logctl.client.admin.acls import create_acls  # noqa: E402
from logctl.engine.config.authorizer_settings import STANDARD  # noqa: E402

GOAL_S = 1.0
TEAMS = [f"team{number:02}." for number in range(100)]
TOPICS = [f"{team}topic{number}" for team in TEAMS for number in range(30)]


def rule(user, name, operation="read", permission="allow", host="*"):
    pattern = "prefixed" if name.endswith(".") else "literal"
    return Rule(f"User:{user}", host, "topic", name, pattern, operation, permission)


def present_rules(chance):
    rules = {rule(f"tool{number}", "*", "describe"): None for number in range(20)}
    while len(rules) < 10_000:
        name = chance.choice(TEAMS if chance.random() < 0.05 else TOPICS)
        operation, host = chance.choice(("read", "write", "describe")), chance.choice(("*", "*", "*", "10.0.0.0/8"))
        permission = "deny" if chance.random() < 0.02 else "allow"
        rules[rule(f"app{chance.randrange(500)}", name, operation, permission, host)] = None
    return list(rules)


def plans(chance, present):
    def adding(rules):
        return Plan("add ACLs", steps=(granting(list(rules)),))

    return {
        "revoke 100 random ACLs": revoking(chance.sample(present, 100)),
        "allow 100 users a prefix each": adding(rule(f"app{number}", team) for number, team in enumerate(TEAMS)),
        "allow 100 users every topic": adding(rule(f"app{number}", "*") for number in range(100)),
        "deny everyone 100 prefixes": adding(rule("*", team, "all", "deny") for team in TEAMS),
    }


def main():
    chance = random.Random(1)
    present = present_rules(chance)
    settings = {"authorizer.class.name": STANDARD, "super.users": "User:ANONYMOUS"}
    with tempfile.TemporaryDirectory() as folder, running_node(Path(folder), settings) as node:
        variables = {"HOME": folder, "LOGCTL_BOOTSTRAP_SERVER": node.address}
        created = run_command("topic", "create", *TOPICS, "--partitions", "1", "--timeout", "5m", "-y", env=variables)
        assert created.code == 0, created.err
        with open_session(ClusterTarget(bootstrap=node.address), 300) as session:
            assert not any(create_acls(session.cluster, dict.fromkeys(map(entry_of, present), ""), session.deadline))
        for name, plan in plans(chance, present).items():
            times_s = []
            for _ in range(3):
                with open_session(ClusterTarget(bootstrap=node.address), 300) as session:
                    start_s = time.process_time()
                    consequences = list(acl_consequences(plan, session))
                    times_s.append(time.process_time() - start_s)
            changes = sum(len(consequence.fields.get("changes", ())) for consequence in consequences)
            verdict = "met" if median(times_s) <= GOAL_S else "MISSED"
            print(f"{name:32} {median(times_s):5.2f} s of CPU, {changes:6,} changes of access: {verdict}")


if __name__ == "__main__":
    main()
