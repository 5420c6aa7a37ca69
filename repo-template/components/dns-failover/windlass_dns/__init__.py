"""DNS failover: `plan` decides what the name server answers, `probes` observes the edges, and `main` loads the zones."""
