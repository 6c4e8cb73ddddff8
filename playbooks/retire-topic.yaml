name: retire-topic
description: |
  Delete an unused topic and its ACLs, after a grace period in which the topic is blocked but keeps its records.

  The run refuses a topic that a group is reading, or that had a write or a commit within `quiet`. A doubt stops the run
  too, as in `logctl topic list --idle`: an empty topic, for example, may belong to a weekly job. In the grace period,
  deny ACLs stop reads and writes, so that a forgotten client fails while the records still exist; retention still
  applies. To reopen the topic, interrupt the run and use `logctl playbook rollback`.

  Afterwards the run asks for approval and checks again. If the topic was used, the run reopens the topic and fails.

  ACLs do not stop super users, and a cluster without an authorizer blocks no client. The second check finds the writes and
  commits of such clients, but no reader without a group. Only a backup can restore the deleted topic.
parameters:
  topic: {type: topic, description: The topic to retire.}
  quiet: {type: duration, description: How long the topic must have been unused., default: 7d}
  grace: {type: duration, description: How long the topic is blocked before its deletion., default: 24h}
  accept_doubt: {type: boolean, description: Go on although recent use cannot be ruled out., default: false}
steps:
  - name: ${topic} exists, or was retired
    check: >-
      topics.exists(t, t.name == topic)
      || runs.exists(r, r.playbook == 'retire-topic' && r.state == 'done' && r.parameters.topic == topic)
    otherwise: topic ${topic} does not exist; see `logctl topic list`
  - name: say if ${topic} is already gone
    when: "!topics.exists(t, t.name == topic)"
    tell: "topic ${topic} does not exist: nothing to do"
  # The loop runs once. Its item keeps the sum of the end offsets, which every write raises, for the second check.
  - name: retire ${topic}
    when: topics.exists(t, t.name == topic)
    for_each: >-
      ${[{'name': topic, 'at_ms': now_ms, 'written': sum(log_offsets.filter(p, p.topic == topic).map(p, p.latest))}]}
    as: start
    steps:
      - name: ${topic} is no internal topic
        check: topic_usage.exists(t, t.name == topic && !t.internal && t.application == null)
        otherwise: >-
          the brokers, logctl or a Kafka Streams application need ${topic}; see `logctl topic describe ${topic}`
      - name: ${topic} has had no write and no reader for ${quiet}
        check: topic_activity.exists(t, t.name == topic && t.last_use_ms < now_ms - to_ms(quiet))
        otherwise: >-
          ${topic} was written within ${quiet}, or a group may still read it; see `logctl topic describe ${topic}`. Stop
          the clients and wait, or lower the parameter quiet. If a group has left the topic for good, run
          `logctl group delete-offsets GROUP --topic ${topic}`
      - name: nothing leaves the use of ${topic} in doubt
        when: "!accept_doubt"
        check: >-
          topic_activity.exists(t, t.name == topic
          && t.doubts.all(d, d.at_ms != null && d.at_ms < now_ms - to_ms(quiet)))
        otherwise: >-
          it is unknown whether ${topic} was used within ${quiet}:
          ${topic_activity.filter(t, t.name == topic).map(t, t.doubts
          .filter(d, d.at_ms == null || d.at_ms >= now_ms - to_ms(quiet)).map(d, d.reason).join('; ')).join('')}.
          If you know that no client needs the topic, add `-p accept_doubt=true`
      - name: block reads and writes of ${topic}
        when: access.has_acls
        change: acl grant
        with: {deny_principal: ["User:*"], topic: ["${topic}"], operation: [read, write]}
        allow: [others-locked-out]  # on a cluster where a topic without ACLs is open
      - name: say how to keep the topic
        tell: >-
          ${topic} is ${access.has_acls ? 'blocked' : 'not blocked, because the cluster has no authorizer'}. To keep the
          topic, interrupt this run and use `logctl playbook rollback` with its id
      - name: wait ${grace} for clients that still need ${topic}
        pause: ${grace}
      - name: confirm the deletion
        approve: >-
          Delete ${topic} with all its records? If a client has failed, answer no, and reopen the topic with
          `logctl playbook rollback`.
      - name: lift the block, so that a backup store can save ${topic}
        when: access.has_acls
        change: acl revoke
        with: {deny_principal: ["User:*"], deny_host: ["*"], topic: ["${topic}"], operation: [read, write]}
        allow: [access-withheld, opened-to-everyone]  # the access returns to what it was before the block
      - name: ${topic} is still unused
        check: >-
          sum(log_offsets.filter(p, p.topic == topic).map(p, p.latest)) == start.written
          && topic_activity.exists(t, t.name == topic && t.last_use_ms < now_ms - to_ms(quiet) - to_ms(grace)
            && t.last_use_ms < start.at_ms
            && t.doubts.all(d, d.at_ms == null ? d.hides_writes || accept_doubt : d.at_ms < start.at_ms))
        otherwise: >-
          ${topic} was used in the grace period, or its groups could not be checked, so the topic stays; see
          `logctl topic describe ${topic}`
        on_failure: rollback
      - name: delete ${topic}
        change: topic delete
        with: {topics: ["${topic}"]}
      - name: remove the allow ACLs that name ${topic}
        when: access.has_acls
        for_each: >-
          ${acls.filter(a, a.resource_type == 'topic' && a.resource_name == topic && a.pattern_type == 'literal'
          && a.permission == 'allow').map(a, a.principal).distinct()}
        steps:
          - name: remove the allow ACLs of ${item}
            change: acl revoke
            with: {topic: ["${topic}"], principal: ["${item}"]}
            # The topic is gone, so it does not matter who has access to its name.
            allow: [access-kept, access-kept-by-cluster, access-open, opened-to-everyone, super-user]
      - name: remove the deny ACLs that name ${topic}
        when: access.has_acls
        for_each: >-
          ${acls.filter(a, a.resource_type == 'topic' && a.resource_name == topic && a.pattern_type == 'literal'
          && a.permission == 'deny').map(a, a.principal).distinct()}
        steps:
          - name: remove the deny ACLs of ${item}
            change: acl revoke
            with: {topic: ["${topic}"], deny_principal: ["${item}"]}
            allow: [access-withheld, opened-to-everyone]
  - name: ${topic} is gone
    until: "!topics.exists(t, t.name == topic)"
    deadline: 30s
    otherwise: a client has created ${topic} again (auto.create.topics.enable); stop that client
