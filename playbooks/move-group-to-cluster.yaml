name: move-group-to-cluster
description: |
  Move a consumer group to another cluster that has copies of its topics, for example from MirrorMaker.

  Run against the new cluster. Offsets differ there, so the group starts at the time of its oldest unread record. Once
  the group is stopped, `logctl group lag GROUP -o json` on the old cluster gives that time as oldest_unread_time. Do
  not use TIME-LAG, which is rounded. If the lag is 0, take a time shortly before the group was stopped. No record is
  skipped if the copies have the timestamps of the originals; some are read again. oldest_unread_time is
  null if a partition has no commit: then take a time before that partition's first unread record.

  Offsets that the group has in the new cluster, such as those of a trial, are replaced. If the journal has a finished
  run with the same topic and time, they stay unless `overwrite` is true. A group whose offsets are translated by
  `logctl mirror`, or by MirrorMaker with sync.group.offsets.enabled, does not need this playbook.
parameters:
  group: {type: group, description: The consumer group.}
  read: {type: list, description: "Comma-separated topics that the group reads, by their names in the new cluster."}
  since: {type: text, description: "The group's oldest_unread_time on the old cluster, in UTC: 2026-01-31T12:00:00."}
  overwrite: {type: boolean, description: Replace the offsets also in a repeated run., default: false}
steps:
  - name: ${since} is in the past
    when: since.matches('^[0-9]{4}-')
    check: to_ms(since) < now_ms + to_ms('1m')
    otherwise: ${since} is in the future, so ${group} would skip all its unread records; give the time in UTC
  - name: the new cluster has the topics
    check: read.all(name, topics.exists(t, t.name == name))
    otherwise: some of the topics are not in this cluster; check their names with `logctl topic list`
  - name: the consumers are stopped
    approve: Is every consumer of ${group} on the old cluster stopped?
  - name: set the offsets, unless an earlier run has
    for_each: ${read}
    where: >-
      overwrite || !runs.exists(r, r.playbook == 'move-group-to-cluster' && r.state == 'done'
      && r.parameters.group == group && item in r.parameters.read && (r.parameters.since == since
      || [since, r.parameters.since].all(t, t.matches('^[0-9]{4}-')) && to_ms(r.parameters.since) == to_ms(since)))
    steps:
      - name: group ${group} has no members here
        until: "!groups.exists(g, g.name == group && g.state != 'Empty')"
        deadline: 5m
        otherwise: group ${group} has members in this cluster; `logctl group members ${group}` shows them
      - name: put ${group} at the first records of ${item} since ${since}
        change: group reset
        with: {groups: ["${group}"], topic: ["${item}"], to_datetime: "${since}"}
  - name: ${group} has an offset in every partition
    check: >-
      size(offsets.filter(o, o.group == group && o.topic in read && o.committed != null))
      == size(partitions.filter(p, p.topic in read))
    otherwise: ${group} lacks offsets in some partitions; to set all offsets, add -p overwrite=true
  - name: start the consumers
    tell: start the consumers of ${group} with the addresses of this cluster
