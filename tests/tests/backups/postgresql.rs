//! The PostgreSQL cluster's backups, with its servers as plain processes.

#[test]
#[ignore = "lab: needs root"]
fn archived_logs_restore_with_real_servers() -> anyhow::Result<()> {
    super::galera::unittest("wal_restores")
}
