name: erase-key
description: |
  Erase all values of one key from a compacted topic, and prove it by reading every replica.

  The run writes a tombstone to each partition that holds the key, closes the segments, and compacts them. It fails
  while a replica is down, out of sync or still serves a value; run it again after the repair. Other keys keep their
  newest record. The report says what remains and until when: the key in its tombstone, files that await deletion,
  backups in the context's store, and the source of a mirrored topic.

  The run refuses a topic that is not compacted, is tiered or has a `min.compaction.lag.ms`, and a key of which the
  topic has no record. The journal keeps the topic and the partitions, but not the key.
parameters:
  topic: {type: topic, description: The compacted topic.}
  key: {type: secret, description: "The key to erase, or its source, such as env:NAME or file:PATH."}
  key_format:
    type: text
    choices: [text, hex, short, int, long, schema]
    default: text
    description: How the key is given. With `schema` it is JSON, and is compared with the decoded keys.
  if_exists: {type: boolean, default: false, description: Succeed if the topic has no record of the key.}
steps:
  - name: erase the key from every replica of ${topic}
    change: compact erase-key
    with: {topic: "${topic}", key: "${key}", key_format: "${key_format}", if_exists: "${if_exists}"}
  - name: report the result
    tell: >-
      No replica of ${topic} serves a value of the key, and the topic has no tiered segments. The warnings say what
      remains. Not checked: other topics, consumers' own stores, other backups, and mirrors that copy from this cluster;
      run this playbook on their targets too.
