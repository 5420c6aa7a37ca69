"""The program behind the components backups, backup-store and backup-offsite."""
