name: disk-nearly-full
description: |
  Make room on full disks: delete the old records of one topic, and wait until the disks have room.

  The topic's retention settings are not changed. Deleted records cannot be restored.

  A tiered topic loses no records: its local.retention.ms is lowered instead, and the older records stay readable from
  remote storage. The run stops if the topic's uploads fail, because only uploaded segments leave the disk.
parameters:
  topic: {type: topic, description: The topic to delete old records from.}
  keep: {type: duration, description: Keep records newer than this duration., default: 24h}
  full:
    type: number
    description: The share of a disk in use, from 0 to 1, at which the disk counts as full.
    default: 0.85
    check: value > 0.0 && value <= 1.0
steps:
  - for_each: broker
    where: broker.disk_used != null && broker.disk_used >= full
    steps:
      - tell: "the disk of broker ${broker.id} is ${int(broker.disk_used * 100.0 + 0.5)}% full"
  - name: delete records of ${topic} that are older than ${keep}
    change: topic trim
    with: {topics: ["${topic}"], before: "${keep}"}
    when: >-
      brokers.exists(b, b.disk_used != null && b.disk_used >= full)
      && !topics.exists(t, t.name == topic && t.tiered != false)
    undo: none
  - name: lower the local retention, if ${topic} is tiered
    for_each: topic
    as: chosen
    where: >-
      chosen.name == topic && chosen.tiered != false
      && brokers.exists(b, b.disk_used != null && b.disk_used >= full)
    steps:
      - name: ${topic} is uploaded to remote storage
        check: >-
          tiers.exists(t, t.topic == topic && t.uploads
          && !t.errors.exists(e, e.task == 'upload' || e.task == 'local retention'))
        otherwise: >-
          the uploads of ${topic} fail or are stopped, so a lower local retention frees no space; see
          `logctl tier status ${topic}`, or run the playbook for another topic
      - name: keep ${keep} of ${topic} on disk
        change: config set
        with: {topic: ["${topic}"], settings: {local.retention.ms: "${to_ms(keep)}"}}
        when: chosen.local_retention_ms < 0 || chosen.local_retention_ms > to_ms(keep)
  - name: the brokers report their disks
    check: brokers.exists(b, b.disk_used != null)
    otherwise: no broker reports how full its disk is, so nothing was deleted
  - name: the disks have room
    until: brokers.all(b, b.disk_used == null || b.disk_used < full)
    deadline: 10m
    otherwise: a disk is still full; run the playbook for another topic, or lower the parameter keep
