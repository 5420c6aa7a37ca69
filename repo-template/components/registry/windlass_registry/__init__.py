"""Modules of windlass-registry-gc."""
