"""Backs up, tests and restores the database servers of stacks."""
