name: onboard-service
description: |
  Give a service its own login, with the right to read and write only the topics that you name.

  The topics must exist. The service reads in the consumer group of its own name, unless you name another group. ACLs
  for `User:*` apply to the service too.

  An existing user keeps its password and its other ACLs, so a repeated run only adds what is missing. The run refuses a
  cluster without an authorizer, and a user whom a deny ACL would stop.
parameters:
  user: {type: text, description: The user name of the service.}
  password: {type: secret, description: The password of a new user.}
  reads: {type: list, description: Comma-separated topics that the service reads., default: []}
  writes: {type: list, description: Comma-separated topics that the service writes., default: []}
  group: {type: text, description: "The consumer group, if it differs from the user name.", default: ""}
  rate: {type: text, description: "Quota in bytes a second per broker, each way, such as 10MiB.", default: ""}
steps:
  - name: the service reads or writes a topic
    check: size(reads + writes) > 0
    otherwise: name the topics with `-p reads=TOPIC,...` or `-p writes=TOPIC,...`
  - name: the topics exist
    check: (reads + writes).all(n, topics.exists(t, t.name == n))
    otherwise: >-
      these topics do not exist: ${(reads + writes).filter(n, !topics.exists(t, t.name == n)).join(', ')}; create them
      with `logctl topic create`
  - name: the cluster has SCRAM logins and ACLs
    check: access.has_acls && (access.mechanisms == null || access.mechanisms.exists(m, m.startsWith('SCRAM')))
    otherwise: the brokers need an authorizer and a SCRAM mechanism; see the playbook secure-running-cluster
  - name: only ACLs give ${user} access
    check: access.allow_everyone != true && (access.super_users == null || !('User:' + user in access.super_users))
    otherwise: >-
      ${access.allow_everyone == true
      ? 'with allow.everyone.if.no.acl.found, the first ACL of a topic locks out other users; use `logctl acl grant`'
      : user + ' is in super.users, and would have full access; choose another name'}
  - name: confirm the setting that the brokers hide
    when: access.allow_everyone == null
    approve: Is allow.everyone.if.no.acl.found false? If not, the first ACL of a topic locks out its other clients.
  - name: no deny ACL stops ${user}
    when: access.has_acls
    check: >-
      !acls.exists(a, a.permission == 'deny' && a.principal in ['User:' + user, 'User:*'] && a.host == '*'
      && ((a.resource_type == 'topic' && a.operation in ['all', 'describe', 'read'] ? reads : [])
        + (a.resource_type == 'topic' && a.operation in ['all', 'describe', 'write'] ? writes : [])
        + (a.resource_type == 'group' && a.operation in ['all', 'describe', 'read'] && size(reads) > 0
          ? [group == '' ? user : group] : []))
      .exists(n, a.resource_name in [n, '*'] || a.pattern_type == 'prefixed' && n.startsWith(a.resource_name)))
    otherwise: >-
      a deny ACL would overrule the new ACLs; `logctl acl list --permission deny` shows it. After a lock-out, choose
      another user name
  - name: create user ${user}
    change: user create
    with: {name: "${user}", password: "${password}", if_not_exists: true}
  - name: set the quota of ${user}
    when: rate != ''
    change: quota set
    with: {user: "${user}", limits: {producer_byte_rate: "${rate}", consumer_byte_rate: "${rate}"}}
  - name: let ${user} read its topics
    when: size(reads) > 0
    change: acl preset consumer
    with: {principal: ["User:${user}"], topic: "${reads}", group: ["${group == '' ? user : group}"]}
  - name: let ${user} write its topics
    when: size(writes) > 0
    change: acl grant
    with: {principal: ["User:${user}"], topic: "${writes}", operation: [write, describe]}
  - name: ${user} has a password and its ACLs
    when: access.has_acls
    until: >-
      users.exists(u, u.name == user)
      && reads.all(n, acls.exists(a, a.principal == 'User:' + user && a.resource_name == n && a.operation == 'read'))
      && writes.all(n, acls.exists(a, a.principal == 'User:' + user && a.resource_name == n && a.operation == 'write'))
    deadline: 30s
    otherwise: another client has removed the user or an ACL; see `logctl audit list`
