"""Backs up, tests and restores Galera."""
