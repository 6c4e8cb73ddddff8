name: offboard-service
description: |
  Remove a stopped service's password, delegation tokens, allow ACLs and quotas.

  Topics, records, consumer groups and their offsets stay. Deny ACLs stay too, so a lock-out remains in force. A
  rollback restores the ACLs and quotas, but not the password or the tokens.

  The run refuses while the user has a connection, or a group that only its ACLs name has members. Only logctl nodes
  report connections, so you also confirm that the service is stopped. The user must first expire its tokens of which
  you are no renewer. For a leak, use lock-out-credential.

  With allow.everyone.if.no.acl.found, a resource without ACLs is open to everyone, so the run refuses to remove the last
  ACL of a resource. Apache Kafka hides that setting, so there you confirm that it is false.
parameters:
  user: {type: text, description: The user name of the service., check: "value != '*' && !value.startsWith('User:')"}
steps:
  - name: ${user} exists, or was removed by an earlier run
    when: >-
      !users.exists(u, u.name == user) && !quotas.exists(q, q.user == user)
      && !runs.exists(r, r.playbook == 'offboard-service' && r.parameters.user == user)
    check: acls.exists(a, a.principal == 'User:' + user)
    otherwise: no password, ACL or quota names ${user}; see `logctl user list`
  - name: ${user} is neither your own login nor a super user
    check: access.principal != 'User:' + user && (access.super_users == null || !('User:' + user in access.super_users))
    otherwise: ${user} is your own login, or is in super.users; log in as another user, or change that setting first
  - name: ${user} has no connection
    check: "!clients.exists(c, c.user == user && c.connections != null && c.connections > 0)"
    otherwise: ${user} is still connected; stop the clients that `logctl cluster clients --user ${user}` shows
  - name: the groups of ${user} have no members
    when: access.has_acls
    check: >-
      acls.filter(a, a.principal == 'User:' + user && a.resource_type == 'group' && a.permission == 'allow')
      .filter(a, !acls.exists(b, b.resource_type == 'group' && b.resource_name == a.resource_name
        && b.principal != a.principal))
      .all(a, !groups.exists(g, g.state != 'Empty'
        && (g.name == a.resource_name || a.pattern_type == 'prefixed' && g.name.startsWith(a.resource_name))))
    otherwise: a group in `logctl acl list --principal User:${user}` still has members; stop its consumers
  - name: you may expire the delegation tokens of ${user}
    when: access.has_tokens
    check: >-
      tokens.all(t, t.owner != 'User:' + user || access.principal == null || access.principal in t.renewers)
    otherwise: >-
      you are no renewer of one of the tokens. Log in as ${user} and run `logctl token expire` for each
      token in `logctl token list --owner User:${user}`, or use the playbook lock-out-credential
  # The loop runs once. Its item has the allow ACLs of the user whose resources no remaining ACL covers.
  - name: the removal of the ACLs opens nothing
    when: access.has_acls && access.allow_everyone != false
    for_each: >-
      ${[{'name': user, 'acls': acls.filter(a, a.principal == 'User:' + user && a.permission == 'allow'
        && !acls.exists(b, (b.principal != a.principal || b.permission == 'deny') && b.resource_type == a.resource_type
          && (b.pattern_type == 'prefixed' ? a.resource_name.startsWith(b.resource_name)
            : b.resource_name == '*' || a.pattern_type == 'literal' && a.resource_name == b.resource_name)))}]}
    as: last
    steps:
      - name: no resource loses its last ACL
        check: access.allow_everyone != true || size(last.acls) == 0
        otherwise: >-
          with allow.everyone.if.no.acl.found, a resource that loses its last ACL is open to everyone. To keep the
          resources of ${user} closed, first run
          ${last.acls.map(a, "`logctl acl grant --deny-principal 'User:" + user + "' --operation all --"
          + (a.resource_type == 'user' ? 'user-principal' : a.resource_type)
          + (a.resource_type == 'cluster' ? '' : " '" + a.resource_name + "' --pattern " + a.pattern_type)
          + ' --allow access-kept-by-cluster`')
          .distinct().join(', ')}
      - name: confirm the setting that the brokers hide
        when: access.allow_everyone == null && size(last.acls) > 0
        approve: >-
          Is allow.everyone.if.no.acl.found false? If not, everyone gets access to
          ${last.acls.map(a, a.resource_type + ' ' + a.resource_name).distinct().join(', ')}.
  - name: confirm that the service is stopped
    approve: Is every client of ${user} stopped for good, batch jobs included?
  - name: ${user} has not connected meanwhile
    check: "!clients.exists(c, c.user == user && c.connections != null && c.connections > 0)"
    otherwise: ${user} is still connected; stop the clients that `logctl cluster clients --user ${user}` shows
  - name: the groups of ${user} still have no members
    when: access.has_acls
    check: >-
      acls.filter(a, a.principal == 'User:' + user && a.resource_type == 'group' && a.permission == 'allow')
      .filter(a, !acls.exists(b, b.resource_type == 'group' && b.resource_name == a.resource_name
        && b.principal != a.principal))
      .all(a, !groups.exists(g, g.state != 'Empty'
        && (g.name == a.resource_name || a.pattern_type == 'prefixed' && g.name.startsWith(a.resource_name))))
    otherwise: a group in `logctl acl list --principal User:${user}` still has members; stop its consumers
  - name: expire the delegation tokens of ${user}
    when: access.has_tokens
    for_each: ${tokens.filter(t, t.owner == 'User:' + user).map(t, t.name)}
    steps:
      - name: expire token ${item}
        change: token expire
        with: {token: "${item}", if_exists: true}
  - name: remove the allow ACLs of ${user}
    when: access.has_acls
    change: acl revoke
    with: {principal: ["User:${user}"]}
    allow: [access-kept, access-kept-by-cluster, access-open]  # what is open to everyone ends with the password
  - name: remove the quotas of ${user}
    for_each: ${quotas}
    as: quota
    where: quota.user == user
    steps:
      - name: remove the quota of the user
        when: quota.client == null || quota.client == '<default>'
        change: quota unset
        with: {user: "${user}", client_defaults: "${quota.client != null}", limits: "${quota.limits.map(l, l)}"}
      - name: remove the quota of a client id
        when: quota.client != null && quota.client != '<default>'
        change: quota unset
        with: {user: "${user}", client: "${quota.client}", limits: "${quota.limits.map(l, l)}"}
  - name: delete the password of ${user}
    change: user delete
    with: {name: "${user}", if_exists: true}
  - name: ${user} has no password and no quota
    until: "!users.exists(u, u.name == user) && !quotas.exists(q, q.user == user)"
    deadline: 30s
    otherwise: another client has added a password or a quota meanwhile; see `logctl audit list`
  - name: ${user} has no allow ACL
    when: access.has_acls
    until: "!acls.exists(a, a.principal == 'User:' + user && a.permission == 'allow')"
    deadline: 30s
    otherwise: another client has added an ACL meanwhile; see `logctl audit list`
