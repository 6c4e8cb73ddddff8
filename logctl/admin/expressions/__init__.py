"""The parameters and expressions that playbooks and state files share."""
