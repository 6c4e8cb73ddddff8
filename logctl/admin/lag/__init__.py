"""The lag of groups over time: verdicts, alerts and listings."""
