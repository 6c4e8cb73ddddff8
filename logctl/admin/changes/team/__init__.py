"""The journal of a team: publishing entries, merging them, and taking over the plans of other machines."""
