name: move-group-to-topic
description: |
  Switch a consumer group from its current topic to the beginning of another topic.

  If the new topic does not exist, it is created like the old topic. Switch the producers to the new topic, and leave
  the consumers running: the run waits until the group has read all of the old topic. Then the group must be stopped
  while its offsets change.

  Offsets that the group already has in the new topic stay, so a repeated run never rewinds the group.

  No ACL is changed. Before any change, the run refuses if a user may read the group and the old topic but not the new
  topic, and prints the commands that grant the right. The rights of producers are not checked.
parameters:
  group: {type: group, description: The consumer group.}
  old: {type: topic, description: The topic that the group reads now.}
  new: {type: topic, description: The topic that the group will read.}
  skip_unread: {type: boolean, description: Leave the unread records of the old topic behind., default: false}
  patience: {type: duration, description: How long to wait for the group to read the old topic., default: 30m}
  skip_acls: {type: boolean, description: Do not check who may read the new topic., default: false}
steps:
  - name: the topics differ
    check: old != new
    otherwise: the parameters old and new name the same topic; to read a topic again, use `logctl group reset`
  - name: ${old} exists, or ${group} has moved
    check: topics.exists(t, t.name == old) || offsets.exists(o, o.group == group && o.topic == new)
    otherwise: topic ${old} does not exist; `logctl group lag ${group}` shows the group's topics
  - name: move ${group}, unless the group has moved
    for_each: topic
    where: >-
      topic.name == old && (offsets.exists(o, o.group == group && o.topic == old)
      || !offsets.exists(o, o.group == group && o.topic == new))
    steps:
      - name: ${group} is running, or has read all of ${old}
        when: "!skip_unread"
        check: >-
          topic_usage.exists(t, t.name == old && (t.records == 0 || t.readers.exists(r, r.group == group
          && (r.running || r.lag == 0 && r.records_without_offset == 0))))
        otherwise: >-
          group ${group} has no members, and has not read all of ${old}; check the group's name, let its consumers read
          the rest, or add `-p skip_unread=true`
      - name: say that the rights are not checked
        when: "!skip_acls && acl_listing.is_denied"
        tell: you may not list ACLs, so make sure yourself that the consumers of ${group} may read ${new}
      - name: check the rights of the consumers
        when: "!skip_acls && acl_listing.is_possible"
        for_each: [acls]
        steps:
          # The item has the ACLs that apply to the old topic, to the group and to the new topic.
          - name: find the ACLs of the topics and the group
            for_each: >-
              ${[{'name': group, 'acls': [['topic', old], ['group', group], ['topic', new]].map(r, acls.filter(a,
              a.resource_type == r[0]
              && (a.pattern_type == 'prefixed' ? r[1].startsWith(a.resource_name) : a.resource_name in [r[1], '*'])))}]}
            as: found
            steps:
              - name: find the users that would lose their access
                for_each: >-
                  ${[{'name': new, 'users': (found.acls[0] + found.acls[1]).map(a, a.principal).distinct().filter(p,
                  found.acls.map(rules, size(rules) == 0 && access.allow_everyone == true
                    || rules.exists(a, a.principal in [p, 'User:*'] && a.operation in ['read', 'all']
                      && a.permission == 'allow')
                    && !rules.exists(a, a.principal in [p, 'User:*'] && a.operation in ['read', 'all']
                      && a.permission == 'deny' && a.host == '*')) == [true, true, false])}]}
                as: refused
                steps:
                  - name: the consumers of ${group} may read ${new}
                    check: size(refused.users) == 0
                    otherwise: >-
                      ${refused.users.join(', ')} may read ${old} in group ${group}, but not ${new}. Run
                      ${refused.users.map(p, (size(found.acls[0]) == 0 ? ['*'] : found.acls[0].filter(a,
                      a.principal in [p, 'User:*'] && a.operation in ['read', 'all'] && a.permission == 'allow')
                      .map(a, a.host).distinct()).map(host, "`logctl acl grant --principal '" + p + "' --host '" + host
                      + "' --operation read --topic " + new + '`').join(', ')).join(', ')}${found.acls[2].exists(a,
                      a.permission == 'deny') ? ', and revoke the deny ACLs that stop them' : ''}.
                      If no consumer of ${group} logs in as such a user, add `-p skip_acls=true`
      - name: create ${new} like ${old}
        change: topic clone
        with: {source: "${old}", target: "${new}", if_not_exists: true}
      - name: ${group} has read all of ${old}
        when: "!skip_unread"
        until: >-
          topic_usage.exists(t, t.name == old && (t.records == 0 || t.readers.exists(r, r.group == group
          && r.lag == 0 && r.records_without_offset == 0 && r.unreported_partitions == 0)))
        deadline: ${patience}
        otherwise: group ${group} still has unread records in ${old}; switch the producers to ${new}, and run this again
      - name: confirm that the clients have left ${old}
        approve: Has every producer left ${old}, and is every consumer of ${group} stopped?
      - name: ${group} has no members
        until: "!groups.exists(g, g.name == group && g.state != 'Empty')"
        deadline: 5m
        otherwise: group ${group} still has members; `logctl group members ${group}` shows them
      - name: no unread record has arrived in ${old}
        when: "!skip_unread"
        check: >-
          topic_usage.exists(t, t.name == old && (t.records == 0 || t.readers.exists(r, r.group == group
          && r.lag == 0 && r.records_without_offset == 0 && r.unreported_partitions == 0)))
        otherwise: a producer still writes to ${old}; stop the producer, let ${group} read the rest, and run this again
      - name: put ${group} at the beginning of ${new}
        when: "!offsets.exists(o, o.group == group && o.topic == new && o.committed != null)"
        change: group reset
        with: {groups: ["${group}"], topic: ["${new}"], to_earliest: true}
      - name: add offsets that are still missing in ${new}
        for_each: partition
        when: offsets.exists(o, o.group == group && o.topic == new && o.committed != null)
        where: >-
          partition.topic == new && !offsets.exists(o, o.group == group && o.topic == new
          && o.partition == partition.number && o.committed != null)
        steps:
          - name: put ${group} at the beginning of ${new}:${partition.number}
            change: group reset
            with: {groups: ["${group}"], topic: ["${new}:${partition.number}"], to_earliest: true}
      - name: delete the group's offsets in ${old}
        change: group delete-offsets
        with: {group: "${group}", topic: ["${old}"]}
  - name: ${group} has offsets in ${new}, and none in ${old}
    check: >-
      offsets.exists(o, o.group == group && o.topic == new) && !offsets.exists(o, o.group == group && o.topic == old)
    otherwise: a consumer of ${group} has returned to ${old}; stop the consumer, and run this again
  - name: say what remains to do
    tell: start the consumers of ${group} with the topic ${new}
