"""Causes: the few faults that explain the findings of the health checks, each with its remedies.

`monitor.CauseMonitor` reads a cluster into `evidence.Evidence`, and `diagnosis.causes_of` is a pure function from that
to the field `causes` of `cluster health` (`model.Cause`). While no broker answers there is no evidence:
`unreachable.unreachable_cause(error, addresses, last_view)` returns the cause for that state in the same form.
`incidents.advance` gives the causes a memory, and `incident_log.IncidentLog` feeds it.
"""
