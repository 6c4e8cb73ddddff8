name: rotate-scram-password
description: |
  Change a user's password without downtime: the old password stays valid until all clients use the new password.

  A user has a password for each mechanism. Clients go from one mechanism to the other together with the password.
  No client may use the mechanism `new` yet: a password that the user has for it is replaced at once.
parameters:
  user: {type: text, description: The user whose password is changed.}
  password:
    type: text
    description: "Source of the new password: env:NAME, file:PATH or keyring:SERVICE/USER, never the password itself."
    check: value.startsWith('env:') || value.startsWith('file:') || value.startsWith('keyring:')
  old:
    type: text
    description: The SCRAM mechanism that clients log in with now.
    default: SCRAM-SHA-256
    choices: [SCRAM-SHA-256, SCRAM-SHA-512]
  new:
    type: text
    description: The SCRAM mechanism of the new password.
    default: SCRAM-SHA-512
    choices: [SCRAM-SHA-256, SCRAM-SHA-512]
steps:
  - name: the mechanisms differ
    check: old != new
    otherwise: the parameters old and new must name different SCRAM mechanisms, or the new password locks out clients
  - name: give ${user} a password for ${new}
    change: user alter
    with: {name: "${user}", password: "${password}", mechanism: "${new}"}
  - approve: Do all clients of ${user} log in with ${new} and the new password?
  - name: delete the password of ${user} for ${old}
    change: user delete
    with: {name: "${user}", mechanism: ["${old}"]}
    undo: none
