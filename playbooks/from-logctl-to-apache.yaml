name: from-logctl-to-apache
description: |
  Let Apache Kafka take over the data of a single logctl node. Clients have to wait meanwhile, about a minute.

  Nothing is converted: address, topics, offsets and groups stay. `logctl playbook rollback last` gives the data back to
  a logctl node. If Apache Kafka does not start, rollback is automatic. The machine needs Java 17; Maven fetches Apache
  Kafka, unless `options` name an unpacked distribution. A node that runs Apache Kafka already is left alone.
  Remove each setting that only logctl has, as with `-p options=--unset,log.flush.policy`.
parameters:
  host: {type: text, description: The name of the node's machine in the context's inventory., default: localhost}
  data: {type: text, description: The data folder of the node; by default the login user's data folder., default: null}
  options:
    type: list
    description: "Comma-separated options for `logctl up`: --heap,2g or --kafka-home,/opt/kafka."
    default: []
steps:
  - name: the cluster is a single node, and all partitions can be read
    check: size(brokers) == 1 && cluster.offline_partitions == 0
    otherwise: only a single node without offline partitions can change its engine; see `logctl node switch-engine`
  - name: change the engine, unless Apache Kafka runs already
    for_each: ${node_versions.filter(v, v.engine != 'apache').map(v, v.node)}
    steps:
      - name: read the data folder
        run: "${['logctl', 'node', 'status', '--output=json'] + (data == null ? [] : ['--data=' + data])}"
        hosts: ${host}
        register: status
        undo: none
      - name: the data folder belongs to this cluster
        check: status.all(h, status[h].output.contains(cluster.id) || status[h].output == '')  # empty in a rehearsal
        otherwise: the data folder on ${host} has no node of this cluster; correct the parameters host and data
      - name: fetch Apache Kafka
        run: [logctl, engine, install, apache]
        hosts: ${host}
        deadline: 15m
        when: "!('--kafka-home' in options)"
        undo: none
      - name: stop the logctl node
        run: "${['logctl', 'down'] + (data == null ? [] : ['--data=' + data])}"
        hosts: ${host}
        deadline: 2m
        undo:
          - name: start the logctl node
            run: "${['logctl', 'up', '--engine=logctl', '--detach'] + (data == null ? [] : ['--data=' + data])}"
            hosts: ${host}
            deadline: 2m
      - name: start Apache Kafka on the node's data
        run: >-
          ${['logctl', 'up', '--engine=apache', '--detach', '--timeout=4m']
          + (data == null ? [] : ['--data=' + data]) + options}
        hosts: ${host}
        deadline: 5m
        on_failure: rollback
        undo:
          - name: stop Apache Kafka
            run: "${['logctl', 'down'] + (data == null ? [] : ['--data=' + data])}"
            hosts: ${host}
            deadline: 2m
      - name: Apache Kafka answers at the node's address
        until: node_versions.exists(v, v.engine == 'apache') || status.all(h, status[h].output == '')
        deadline: 2m
  - name: every partition has a leader
    until: size(brokers) == 1 && cluster.offline_partitions == 0
    deadline: 2m
    otherwise: some partitions have no leader; `logctl playbook rollback last` gives the data back to a logctl node
