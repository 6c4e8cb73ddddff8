name: retire-topic
description: |
  Delete an unused topic and its ACLs, after a grace period in which the topic is blocked but keeps its records.

  The run refuses a topic that a group is reading, or that had a write or a commit within `quiet`. In the grace period,
  deny ACLs stop reads and writes, so that a forgotten client fails while the records still exist; retention still
  applies. To reopen the topic, interrupt the run and use `logctl playbook rollback`.

  Afterwards the run asks for approval and checks again. If the topic was used, the run reopens the topic and fails.

  ACLs do not stop super users, and a cluster without an authorizer blocks no client. The second check finds the writes and
  commits of such clients, but no reader without a group. Only a backup can restore the deleted topic.
parameters:
  topic: {type: topic, description: The topic to retire.}
  quiet: {type: duration, description: How long the topic must have been unused., default: 7d}
  grace: {type: duration, description: How long the topic is blocked before its deletion., default: 24h}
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
    for_each: "${[{'name': topic, 'written': sum(log_offsets.filter(p, p.topic == topic).map(p, p.latest))}]}"
    as: start
    steps:
      - name: ${topic} is no internal topic
        check: topic_usage.exists(t, t.name == topic && !t.internal && t.application == null)
        otherwise: >-
          the brokers, logctl or a Kafka Streams application need ${topic}; see `logctl topic describe ${topic}`
      - name: ${topic} has no record newer than ${quiet}
        check: >-
          topic_usage.exists(t, t.name == topic
          && (t.records == 0 || t.last_write_ms != null && t.last_write_ms < now_ms - to_ms(quiet)))
        otherwise: >-
          ${topic} was written within ${quiet}, or its last write is unknown; see `logctl topic describe ${topic}`. Stop
          the producers and wait, or lower the parameter quiet
      - name: the last commits in ${topic} can be read
        check: >-
          topic_usage.exists(t, t.name == topic && t.readers_complete
          && t.readers.all(r, r.running || r.last_commit_ms != null))
        otherwise: >-
          it is unknown when ${topic} was last read. That needs Describe on all groups and Read on __consumer_offsets;
          see `logctl topic describe ${topic}`
      - name: no group has read ${topic} for ${quiet}
        check: >-
          topic_usage.exists(t, t.name == topic && t.readers_complete
          && t.readers.all(r, !r.running && r.last_commit_ms != null && r.last_commit_ms < now_ms - to_ms(quiet)))
        otherwise: >-
          a group may still read ${topic}; see `logctl topic describe ${topic}`. If a group has left the topic for good,
          run `logctl group delete-offsets GROUP --topic ${topic}`
      - name: block reads and writes of ${topic}
        when: access.has_acls
        change: acl grant
        with: {deny_principal: ["User:*"], topic: ["${topic}"], operation: [read, write]}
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
      - name: ${topic} is still unused
        check: >-
          sum(log_offsets.filter(p, p.topic == topic).map(p, p.latest)) == start.written
          && topic_usage.exists(t, t.name == topic && t.readers_complete && t.readers.all(r, !r.running
            && r.last_commit_ms != null && r.last_commit_ms < now_ms - to_ms(quiet) - to_ms(grace)))
        otherwise: ${topic} was used in the grace period, so the topic stays; see `logctl topic describe ${topic}`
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
      - name: remove the deny ACLs that name ${topic}
        when: access.has_acls
        for_each: >-
          ${acls.filter(a, a.resource_type == 'topic' && a.resource_name == topic && a.pattern_type == 'literal'
          && a.permission == 'deny').map(a, a.principal).distinct()}
        steps:
          - name: remove the deny ACLs of ${item}
            change: acl revoke
            with: {topic: ["${topic}"], deny_principal: ["${item}"]}
  - name: ${topic} is gone
    until: "!topics.exists(t, t.name == topic)"
    deadline: 30s
    otherwise: a client has created ${topic} again (auto.create.topics.enable); stop that client
