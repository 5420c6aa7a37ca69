"""DNS failover: `plan` decides what the name server answers, `observer` probes the edges, and `main` loads the zones."""
