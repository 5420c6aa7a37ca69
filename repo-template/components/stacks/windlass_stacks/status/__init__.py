"""A stack's health, crashes and logs."""
