//! Tables of single situations. `simulation` has the rates.

mod counts;
mod soaks;
mod trials;
mod watches;

use super::EdgeCount;

/// Rows such as `1 vps1 POST /orders/* 3 9 7`: the period, the instance, the route, the successes,
/// the failures and, if one visitor sent them all, that visitor. With `late` there, all took long.
fn count(rows: &str, end: i64) -> EdgeCount {
    let rows = rows.split(", ").filter(|row| !row.is_empty()).map(|row| {
        let words = Vec::from_iter(row.split(' '));
        let [succeeded, failed] = [4, 5].map(|index| words[index].parse::<u64>().unwrap());
        let (start, all) = (words[1..4].join(" "), succeeded + failed);
        let visitor = words.get(6).filter(|it| **it != "late").map_or_else(|| "0 0 0".to_owned(), |id| format!("{id} {succeeded} {failed}"));
        let (quick, late) = if row.ends_with("late") { (0, all) } else { (all, 0) };
        format!("row {} shop {start} {all} {succeeded} {failed} 0 {all} {quick},0,0,0,0,0,0,0,0,0,{late} {visitor}\n", words[0])
    });
    EdgeCount::parse(&format!("{}end {end}\n", rows.collect::<String>())).unwrap()
}
