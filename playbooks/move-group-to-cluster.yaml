name: move-group-to-cluster
description: |
  Move a consumer group to another cluster that has copies of its topics, for example from MirrorMaker.

  Run against the new cluster. Offsets differ there, so the group starts at the time of its oldest unread record. Once
  the group is stopped, `logctl group lag GROUP` on the old cluster shows in TIME-LAG how long ago that was; where
  nothing is unread, take a time shortly before it was stopped. No record is skipped if the copies have the timestamps
  of the originals; some are read again. A group whose offsets are translated by `logctl mirror`, or by MirrorMaker with
  sync.group.offsets.enabled, does not need this playbook.
parameters:
  group: {type: group, description: The consumer group.}
  read: {type: list, description: "Comma-separated topics that the group reads, by their names in the new cluster."}
  since: {type: text, description: "The time of the group's oldest unread record, in UTC: 2026-01-31T12:00:00."}
steps:
  - name: the new cluster has the topics
    check: read.all(name, topics.exists(t, t.name == name))
    otherwise: some of the topics are not in this cluster; check their names with `logctl topic list`
  - approve: Is every consumer of ${group} on the old cluster stopped?
  - name: group ${group} has no members here
    until: "!groups.exists(g, g.name == group && g.state != 'Empty')"
    deadline: 5m
    otherwise: group ${group} has members in this cluster; `logctl group members ${group}` shows them
  - name: put ${group} at the first records since ${since}
    change: group reset
    with: {groups: ["${group}"], topic: "${read}", to_datetime: "${since}"}
  - tell: start the consumers of ${group} with the addresses of this cluster
