"""The options with which a test's set-up makes a change that an operator would have to allow."""

import re

FIRST_ACL = "--allow=others-locked-out"
LAST_ACL = "--allow=opened-to-everyone,access-open,access-kept-by-cluster"
"""These two are for clusters with allow.everyone.if.no.acl.found=true."""
NO_LOGINS = "--allow=quota-without-logins"
ANY_ACL = (
    "--allow=others-locked-out,opened-to-everyone,denial-lifted,operator-locked-out,topics-stranded,"
    "access-kept,access-kept-by-cluster,access-open,access-withheld,super-user"
)
"""For random ACLs."""


def allowed_again(line):
    """Return the options with which a colleague finishes the change of this line. A colleague inherits no allowed harm,
    and the shared journal has only the steps, without the command that asked for them."""
    options = re.findall(r"--allow \S+", line)
    options += ["--allow fewer-replicas"] if "--replication-factor" in line else []
    options += [NO_LOGINS] if line.startswith(("quota import", "state apply", "audit undo")) else []
    return " ".join(options)
