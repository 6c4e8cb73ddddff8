name: weekly-health-report
description: |
  Report the week in Markdown: faults, risks, changes, the growth of topics, and when the disks fill. Changes nothing.

  The report goes to stdout. Each fault gets one line, for its root cause. The exit code is 0 whatever the report finds,
  unless `fail_on` is set.
parameters:
  fail_on:
    type: text
    description: Exit with 4 after the report if a fault that is not muted has at least this severity.
    default: never
    choices: [never, critical, warning]
steps:
  - name: count brokers, topics and partitions
    tell: |-
      # Weekly report of cluster ${markdown(cluster.id)}

      On ${time_text(now_ms).split('T')[0]} the cluster has ${size(brokers)} broker${size(brokers) == 1 ? '' : 's'}, ${
        size(topics)} topic${size(topics) == 1 ? '' : 's'} and ${
        size(partitions)} partition${size(partitions) == 1 ? '' : 's'}.
  # Each of the next steps joins lists, whose entries are printed one per line.
  - name: list the faults
    tell: >-
      ${['', '## Faults', '']
      + known_causes.filter(c, c.severity != 'info' || !c.repeats_finding)
        .map(c, '- ' + (c.muted_until_ms == null ? c.severity : 'muted') + ': ' + markdown(c.subject + ': ' + c.summary))
      + health.filter(h, h.offered && !h.has_cause && !(h.check in ['single-replicas', 'no-spare-replica']))
        .map(h, '- ' + h.severity + ': ' + markdown(h.subject + ': ' + h.sentence) + ' (health check ' + h.check + ')')
      + (size(known_causes) > 0 || health.exists(h, h.offered && !(h.check in ['single-replicas', 'no-spare-replica'])) ? [] : ['- No finding'])
      + (health.all(h, h.offered) ? []
        : ['- This cluster does not offer all health checks; see `logctl cluster health`'])}
  - name: list the risks
    tell: >-
      ${['', '## Risks', '']
      + review.filter(f, !f.unchecked)
        .map(f, '- ' + (f.muted_until_ms == null ? f.severity : 'muted') + ': ' + markdown(f.title + ': ' + f.detail)
          + ' (review check ' + f.kind + ')')
      + (review.exists(f, !f.unchecked) ? [] : ['- No risk was found'])
      + review.filter(f, f.unchecked).map(f, '- not fully checked: ' + markdown(f.detail)).distinct()}
  - name: list the changes
    tell: >-
      ${['', '## Changes', '', recent_changes.summary, '']
      + recent_changes.lines.map(line, '- ' + markdown(line))
      + (size(recent_changes.lines) == 0 ? [] : [''])
      + recent_changes.notes.map(note, markdown(note))}
  - name: list the brokers
    tell: >-
      ${['', '## Disks', '']
      + brokers.map(b, '- Broker ' + string(b.id) + ': leads ' + string(b.leaders)
        + (b.leaders == 1 ? ' partition, ' : ' partitions, ')
        + (b.replicas < b.leaders ? 'replicas unknown'
          : 'holds ' + string(b.replicas) + (b.replicas == 1 ? ' replica' : ' replicas'))
        + ', disk ' + (b.disk_used == null ? 'unknown' : string(int(b.disk_used * 100.0 + 0.5)) + '% full'))}
  - name: forecast the disks
    when: brokers.all(b, b.disk_used != null)
    tell: >-
      ${volumes.map(v, '- Volume of ' + markdown(v.sentence)
        + (size(v.not_forecast) == 0 ? '' : '; not forecast: ' + markdown(v.not_forecast.join('; '))))}
  - name: list the largest and the busiest topics
    tell: >-
      ${['', '## Largest and busiest topics', '',
        '| Topic | On all brokers | Written a day | Measured over |', '| --- | ---: | ---: | ---: |']
      + topic_growth.filter(t, t.size_rank <= 10 || t.write_rank <= 10).map(t, '| ' + markdown(t.name)
        + ' | ' + size_text(t.disk_bytes) + ' | ' + size_text(t.written_bytes_per_day)
        + ' | ' + duration_text(t.period_ms) + ' |')}
  - name: apply fail_on
    when: fail_on != 'never'
    check: >-
      !known_causes.exists(c, c.muted_until_ms == null && c.severity in ['critical', fail_on])
      && !health.exists(h, h.offered && !h.has_cause && h.severity == fail_on)
    otherwise: the report has a fault of severity ${fail_on} or higher; `logctl cluster health` gives the remedies
    on_failure: continue  # without this line, a failing check would refuse the run before the report
