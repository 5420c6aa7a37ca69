"""Plans restores, and carries out their steps."""
