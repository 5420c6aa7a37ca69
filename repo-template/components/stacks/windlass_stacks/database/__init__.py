"""A stack's own database: its passwords, and its move into the cluster's."""
