name: disk-nearly-full
description: |
  Make room on full disks: delete the old records of one topic, and wait until the disks have room.

  The run names the largest topics of each full disk. It refuses a topic that has no data on a full disk, and a
  compacted topic, whose keys would lose their only value. If no disk is full, nothing changes.

  Old records are deleted in all partitions, also if a group has not read them; a warning names such groups. The topic's
  retention settings are not changed. Only a backup can restore deleted records.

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
  patience: {type: duration, description: How long to wait for the disks to have room., default: 10m}
steps:
  - name: the brokers report their disks
    check: brokers.exists(b, b.disk_used != null)
    otherwise: no broker reports how full its disk is, so nothing was deleted
  - name: list the full disks
    tell: >-
      ${log_dirs.filter(d, d.disk_used != null && d.disk_used >= full)
        .map(d, 'the disk of broker ' + string(d.broker) + ' is ' + string(int(d.disk_used * 100.0 + 0.5))
          + '% full; its largest topics: ' + d.largest_topics)
      + (log_dirs.exists(d, d.disk_used != null && d.disk_used >= full) ? [] : ['no disk is full: nothing to do'])}
  - name: ${topic} has data on a full disk
    when: brokers.exists(b, b.disk_used != null && b.disk_used >= full)
    check: log_dirs.exists(d, d.disk_used != null && d.disk_used >= full && topic in d.topics && d.topics[topic] > 0)
    otherwise: >-
      ${topic} has no data on a full disk, so nothing was deleted. Choose among the largest topics of
      ${log_dirs.filter(d, d.disk_used != null && d.disk_used >= full)
        .map(d, 'broker ' + string(d.broker) + ': ' + d.largest_topics).join('; ')}
  - name: delete old records, unless ${topic} is tiered
    for_each: topic
    as: chosen
    where: >-
      chosen.name == topic && chosen.tiered == false && brokers.exists(b, b.disk_used != null && b.disk_used >= full)
    steps:
      - name: ${topic} is not compacted
        check: topics.exists(t, t.name == topic && t.configs != null && t.configs['cleanup.policy'] == 'delete')
        otherwise: >-
          ${topic} is compacted, or its cleanup.policy cannot be read, so keys could lose their only value. To free
          space and keep every key, run `logctl playbook run compact-now -p compacted=${topic}`
      - name: delete records of ${topic} that are older than ${keep}
        change: topic trim
        with: {topics: ["${topic}"], before: "${keep}"}
        register: trim
        undo: none
      - name: ${topic} had records older than ${keep}
        check: trim.changed
        otherwise: >-
          ${topic} has no records older than ${keep}; lower the parameter keep, or choose another topic. The space of an
          earlier deletion can take minutes to return
  - name: lower the local retention, if ${topic} is tiered
    for_each: topic
    as: chosen
    where: >-
      chosen.name == topic && chosen.tiered != false && brokers.exists(b, b.disk_used != null && b.disk_used >= full)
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
  - name: the disks have room
    until: brokers.all(b, b.disk_used == null || b.disk_used < full)
    deadline: ${patience}
    otherwise: a disk is still full; run the playbook for another topic, or lower the parameter keep
