"""The view of ad-hoc queries: the running statement, its pane, and the editor."""
