"""Backs up, tests and restores the PostgreSQL cluster."""
