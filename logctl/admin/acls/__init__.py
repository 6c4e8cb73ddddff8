"""ACLs: listing, granting and revoking them, and explaining a decision."""
