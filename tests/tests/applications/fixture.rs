//! The story's Python site.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use windlass_tests::applications::{Platform, VPSS};

pub const FOUR: [&str; 4] = ["vps1", "vps2", "vps3", "homelab"];

pub const SHOP: &str = "x-database: shop
x-app: &app
  image: REGISTRY/shop:1
  environment:
    DATABASE_URL: mysql://shop:${shop_db}@db/shop
services:
  migrate:
    <<: *app
    command: /usr/bin/python3 /shop.py migrate
  web:
    <<: *app
    ports: [\"9001:8000\"]
    depends_on: { migrate: { condition: service_completed_successfully } }
";

/// One push to empty machines. The registry comes with it, so the stack waits for its image.
pub fn first_push(platform: &Platform, compose: &str) -> Result<()> {
    platform.write_stack("shop", compose, "{ path: /health }")?;
    if compose.contains("x-database") {
        let database = "password: shop_db\n";
        platform.cluster.write("databases/shop.yaml", database)?;
    }
    platform.rolled_out("Start the shop")?;
    platform.until("the worker names the missing image", || {
        let log = platform.worker.log().unwrap_or_default();
        log.contains("/shop:1 cannot be pulled")
    })?;
    platform.push_shop(&["1"])?;
    platform.serves("1")
}

pub fn has_rows(platform: &Platform, acknowledged: &BTreeSet<String>) -> Result<()> {
    for node in VPSS {
        let rows = platform.sql(node, "SELECT name FROM shop.visits")?;
        has_all(&rows, acknowledged, &format!("rows on {node}"))?;
    }
    Ok(())
}

pub fn has_all(lines: &str, acknowledged: &BTreeSet<String>, what: &str) -> Result<()> {
    let found: BTreeSet<String> = lines.lines().map(str::to_owned).collect();
    let lost: Vec<&String> = acknowledged.difference(&found).collect();
    ensure!(acknowledged.len() > 10, "too few writes: {acknowledged:?}");
    ensure!(lost.is_empty(), "{what} are lost: {lost:?}");
    Ok(())
}
