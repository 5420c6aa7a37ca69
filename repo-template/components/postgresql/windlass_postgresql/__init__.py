"""PostgreSQL as a clustered service. Patroni elects the primary; this package starts, copies and reports members."""
