"""Reads folders, and carries them between machines."""
