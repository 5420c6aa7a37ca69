"""The backup store: its snapshots, pulls and drills."""
