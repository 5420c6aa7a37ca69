//! Every row of an archived worker database survives the migrations. A migration that moves or
//! rewrites data must teach this test where it went.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use rusqlite::Connection;
use rusqlite::types::Value;
use windlass_adapters::store::Store;

use super::archive::{Archive, run};

type Row = BTreeMap<String, Value>;

fn tables(database: &Path) -> Result<BTreeMap<String, Vec<Row>>> {
    let connection = Connection::open(database)?;
    let mut names = connection.prepare("SELECT name FROM sqlite_schema WHERE type = 'table'")?;
    let mut tables = BTreeMap::new();
    for name in names.query_map([], |row| row.get::<_, String>(0))? {
        let name = name?;
        let mut select = connection.prepare(&format!("SELECT * FROM \"{name}\""))?;
        let columns: Vec<String> = select.column_names().map(str::to_owned).collect();
        let rows = select.query_map([], |row| {
            let cell = |column: &String| Ok((column.clone(), row.get(column.as_str())?));
            columns.iter().map(cell).collect()
        })?;
        tables.insert(name, rows.collect::<Result<_, _>>()?);
    }
    Ok(tables)
}

fn expect_whole(database: &Path) -> Result<()> {
    let before = tables(database)?;
    ensure!(
        !before["report"].is_empty(),
        "the archived database has no reports"
    );
    drop(Store::open(database)?);
    let after = tables(database)?;
    for (table, rows) in before {
        let kept = after
            .get(&table)
            .with_context(|| format!("{table} is gone"))?;
        for row in rows {
            let is_same = |new: &Row| {
                row.iter()
                    .all(|(column, value)| new.get(column) == Some(value))
            };
            ensure!(kept.iter().any(is_same), "{table} has lost {row:?}");
        }
    }
    Ok(())
}

#[test]
fn every_archived_database_opens_with_all_its_rows() -> Result<()> {
    let mut opened = 0;
    for archive in Archive::all()? {
        let dir = tempfile::tempdir()?;
        archive.unpack(dir.path())?;
        for entry in fs::read_dir(dir.path())? {
            let snapshot = entry?.path();
            if snapshot.join("worker.tar").exists() {
                let unpack = ["x", "--no-same-owner", "-f", "worker.tar"];
                run(Command::new("tar").args(unpack).current_dir(&snapshot))?;
                let database = snapshot.join("var/lib/windlass-worker/windlass.db");
                expect_whole(&database)
                    .with_context(|| format!("{:?}: {snapshot:?}", archive.file))?;
                opened += 1;
            }
        }
    }
    ensure!(opened >= 4, "only {opened} databases were found");
    Ok(())
}
