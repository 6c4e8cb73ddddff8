name: move-group-to-topic
description: |
  Switch a consumer group from its current topic to the beginning of another topic.

  If the new topic does not exist, it is created like the old topic. The group must be stopped while its offsets change.
parameters:
  group: {type: group, description: The consumer group.}
  old: {type: topic, description: The topic that the group reads now.}
  new: {type: topic, description: The topic that the group will read.}
steps:
  - name: create ${new} like ${old}
    change: topic clone
    with: {source: "${old}", target: "${new}", if_not_exists: true}
  - approve: Is every consumer of ${group} stopped?
  - name: group ${group} has no members
    until: "!groups.exists(g, g.name == group && g.state != 'Empty')"
    deadline: 5m
    otherwise: group ${group} still has members; `logctl group members ${group}` shows them
  - name: put ${group} at the beginning of ${new}
    change: group reset
    with: {groups: ["${group}"], topic: ["${new}"], to_earliest: true}
  - name: delete the group's offsets in ${old}
    change: group delete-offsets
    with: {group: "${group}", topic: ["${old}"]}
  - tell: start the consumers of ${group} with the topic ${new}
