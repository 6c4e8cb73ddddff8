name: disk-nearly-full
description: |
  Make room on full disks: delete the old records of one topic, and wait until the disks have room.

  The topic's retention settings are not changed. Deleted records cannot be restored.
parameters:
  topic: {type: topic, description: The topic to delete old records from.}
  keep: {type: duration, description: Keep records newer than this duration., default: 24h}
  full:
    type: number
    description: The used fraction at which a disk counts as full.
    default: 0.85
    check: value > 0.0 && value <= 1.0
steps:
  - for_each: broker
    where: broker.disk_used != null && broker.disk_used >= full
    steps:
      - tell: "the disk of broker ${broker.id} is ${int(broker.disk_used * 100.0)}% full"
  - name: delete records of ${topic} that are older than ${keep}
    change: topic trim
    with: {topics: ["${topic}"], before: "${keep}"}
    when: brokers.exists(b, b.disk_used != null && b.disk_used >= full)
    undo: none
  - name: the disks have room
    until: brokers.all(b, b.disk_used == null || b.disk_used < full)
    deadline: 10m
    otherwise: a disk is still full; run the playbook for another topic, or lower the parameter keep
