"""DNS failover: `plan` decides what the name server answers, and `main` probes the edges and loads the zones."""
