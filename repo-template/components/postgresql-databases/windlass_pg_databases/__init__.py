"""Makes PostgreSQL's databases and users match the files in /etc/windlass/databases/postgresql."""
