"""The view of SQL questions: the running statement, its pane, and the editor."""
