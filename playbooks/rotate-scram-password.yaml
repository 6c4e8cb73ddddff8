name: rotate-scram-password
description: |
  Change a user's password without downtime: the old password stays valid until all clients use the new password.

  A user has a password for each mechanism. Clients go from one mechanism to the other together with the password, and
  the old password is deleted after your approval.

  A password that the user has for the mechanism `new` is replaced at once, and `logctl user create` sets both. The run
  refuses such a user until you name the mechanism of all its clients (their sasl.mechanism) as `old`.
parameters:
  user: {type: text, description: The user whose password is changed.}
  password:
    type: text
    description: "Source of the new password: env:NAME, file:PATH or keyring:SERVICE/USER, never the password itself."
    check: value.startsWith('env:') || value.startsWith('file:') || value.startsWith('keyring:')
  old:
    type: text
    description: The SCRAM mechanism that all clients log in with now.
    default: unknown
    choices: [SCRAM-SHA-256, SCRAM-SHA-512, unknown]
  new:
    type: text
    description: The SCRAM mechanism of the new password.
    default: SCRAM-SHA-512
    choices: [SCRAM-SHA-256, SCRAM-SHA-512]
steps:
  - name: the mechanisms differ
    check: old != new
    otherwise: >-
      the parameters old and new must differ, or the new password locks out clients; use
      `-p new=${new == 'SCRAM-SHA-512' ? 'SCRAM-SHA-256' : 'SCRAM-SHA-512'}`
  - name: user ${user} exists
    check: users.exists(u, u.name == user)
    otherwise: user ${user} has no SCRAM password; `logctl user list` shows the users
  - name: ${user} has a password for the old mechanism
    check: "!users.exists(u, u.name == user && u.mechanisms == [new])"
    otherwise: >-
      the password was not changed: ${user} has only ${new}, as after a finished rotation. For another rotation, use
      `-p old=${new} -p new=${new == 'SCRAM-SHA-512' ? 'SCRAM-SHA-256' : 'SCRAM-SHA-512'}`
  - name: no client of ${user} uses ${new}
    check: old != 'unknown' || !users.exists(u, u.name == user && size(u.mechanisms) > 1)
    otherwise: >-
      ${user} has a password for both mechanisms, and clients that use ${new} would be locked out. Look up the clients'
      sasl.mechanism, and use `-p old=SCRAM-SHA-512 -p new=SCRAM-SHA-256` or
      `-p old=SCRAM-SHA-256 -p new=SCRAM-SHA-512`. If the clients use both, first switch them to one mechanism
  - name: the brokers accept ${new}
    check: access.mechanisms == null || new in access.mechanisms
    otherwise: >-
      ${new} is not in sasl.enabled.mechanisms; enable the mechanism, or move the clients to a second user with the
      playbooks onboard-service and offboard-service
  - name: give ${user} the new password for ${new}
    change: user alter
    with: {name: "${user}", password: "${password}", mechanism: "${new}"}
  - name: confirm that the clients have switched
    approve: Do all clients of ${user} log in with ${new} and the new password?
  - name: delete the old password of ${user}
    change: user delete
    with: {name: "${user}", mechanism: ["${new == 'SCRAM-SHA-512' ? 'SCRAM-SHA-256' : 'SCRAM-SHA-512'}"]}
    undo: none
  - name: ${user} has only the new password
    until: users.exists(u, u.name == user && u.mechanisms == [new])
    deadline: 30s
    otherwise: another client has changed the passwords of ${user}; see `logctl user list ${user}`
