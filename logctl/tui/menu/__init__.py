"""The menu of all actions for the selected topic, group, broker or user."""
