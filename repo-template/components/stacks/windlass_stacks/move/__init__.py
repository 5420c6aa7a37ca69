"""Moves a stack's data to another node or storage."""
