"""Which settings of a connector are secret, and how they are masked. No I/O."""
