name: lock-out-credential
description: |
  Lock out a user whose credential has leaked: deny all access, delete the password, and expire delegation tokens.

  The user's own service stops too; give the service a new user name with onboard-service.

  Apache Kafka keeps open connections, but deny ACLs refuse their next read, write or change. Keep these ACLs: an open
  connection can still create a delegation token, and a certificate or a login other than SCRAM stays valid.

  Tokens are expired only if you are their owner or renewer. The user's other tokens still log in, without any access.
  The run fails at its end if a token of another owner remains that the user requested or may renew.

  ACLs stop no client without an authorizer, and never a super user. The run refuses both, and names the steps
  that help. Apache Kafka hides super.users, so there you confirm that the user is not listed.
parameters:
  user: {type: text, description: The user name that has leaked., check: "value != '*' && !value.startsWith('User:')"}
steps:
  - name: ${user} is not your own login
    check: access.principal != 'User:' + user
    otherwise: you would lock yourself out before the password is deleted; log in as another administrator
  - name: ACLs can stop ${user}
    check: access.has_acls && (access.super_users == null || !('User:' + user in access.super_users))
    otherwise: >-
      ${access.has_acls ? user + ' is in super.users' : 'the cluster has no authorizer'}, so open connections would keep
      all access. Change the password with `logctl user alter ${user}`, restart every broker to close the connections,
      and expire the user's delegation tokens
  - name: deny ACLs stop no other user
    check: access.allow_everyone != true
    otherwise: >-
      with allow.everyone.if.no.acl.found, an ACL on all topics locks out every user without ACLs. Change the password
      with `logctl user alter ${user}`, restart every broker to close the connections, and expire the user's tokens
  - name: ${user} has a password or an ACL
    when: access.has_acls
    check: users.exists(u, u.name == user) || acls.exists(a, a.principal == 'User:' + user)
    otherwise: >-
      no password or ACL names ${user}; see `logctl user list`. If the name is right, run
      `logctl acl grant --deny-principal 'User:${user}' --operation all --cluster`, and then this playbook
  - name: confirm the settings that the brokers hide
    when: access.super_users == null || access.allow_everyone == null
    approve: >-
      Is User:${user} absent from super.users${access.allow_everyone == null
      ? ', and is allow.everyone.if.no.acl.found false' : ''}?
  - name: deny ${user} all access
    when: access.has_acls
    change: acl grant
    with:
      deny_principal: ["User:${user}"]
      operation: [all]
      cluster: true
      topic: ["*"]
      group: ["*"]
      transactional_id: ["*"]
      delegation_token: ["*"]
  - name: delete the password of ${user}
    change: user delete
    with: {name: "${user}", if_exists: true}
    allow: [user-keeps-access]  # the deny ACLs overrule that access, and later steps expire the tokens
  - name: deny ${user} the delegation tokens of other users
    when: access.has_acls && access.has_tokens
    change: acl grant
    with: {deny_principal: ["User:${user}"], operation: [all], user_principal: ["*"]}
    on_failure: continue  # Apache Kafka before 3.3 has no such ACLs
  # A token's owner, requester and renewers can all read its secret. On Apache Kafka, the requester cannot expire it.
  - name: expire the delegation tokens that ${user} can read
    when: access.has_tokens
    for_each: >-
      ${tokens.filter(t, 'User:' + user in t.renewers + [t.owner, t.requester]
      && (access.principal == null || access.principal in t.renewers + [t.owner])).map(t, t.name)}
    steps:
      - name: expire token ${item}
        change: token expire
        with: {token: "${item}", if_exists: true}
        on_failure: continue
  - name: ${user} has no password, and is denied all access
    when: access.has_acls
    until: >-
      !users.exists(u, u.name == user) && ['cluster', 'topic', 'group', 'transactional-id'].all(kind, acls.exists(a,
      a.principal == 'User:' + user && a.permission == 'deny' && a.operation == 'all' && a.resource_type == kind))
    deadline: 30s
    otherwise: the password is back or a deny ACL is gone; look for unknown users with `logctl user list`
  - name: say if clients need no login
    when: access.super_users != null && 'User:ANONYMOUS' in access.super_users
    tell: >-
      User:ANONYMOUS is in super.users, so whoever reaches a listener that needs no login still has all access, also the
      holder of the leaked credential. After secure-running-cluster, `logctl node secure require` ends that access
  - name: list the tokens that remain
    when: access.has_tokens
    tell: >-
      ${tokens.filter(t, t.owner == 'User:' + user).map(t, 'token ' + t.name
      + ' can log in without access, at most until ' + time_text(t.renewable_until_ms))
      + ['keep the deny ACLs of ' + user + ', and do not use that name again']}
  - name: ${user} holds no token of another user
    when: access.has_tokens
    until: "!tokens.exists(t, t.owner != 'User:' + user && 'User:' + user in t.renewers + [t.requester])"
    deadline: 3s
    otherwise: >-
      ${user} is locked out, but can still log in with tokens of other users. Their owners must run
      `logctl token expire` for
      ${tokens.filter(t, t.owner != 'User:' + user && 'User:' + user in t.renewers + [t.requester])
      .map(t, t.name + ' of ' + t.owner).join(', ')}
