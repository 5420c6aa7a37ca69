"""Provides volumes, and refuses the changes that would lose data."""
