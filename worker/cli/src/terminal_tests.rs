//! Checks on a real terminal that everything printed is still there in the end, and nothing of the
//! live line; and the same in pipes.

use std::process::{Command, Stdio};
use std::time::Duration;

use clap::Parser as _;
use windlass_operations::console::Console as _;
use windlass_report::report::message::Text;
use windlass_tests::terminal::Shown;

use super::Output;
use crate::program::CommandLine;

const CHILD: &str = "WINDLASS_TEST_TERMINAL";

/// Begins and ends with a line that is long enough to be broken.
fn result(lines: usize) -> String {
    let long = "a long line that goes on and on ".repeat(6);
    let line = |number| format!("line {number} of the result\n");
    let lines: String = (0..lines).map(line).collect();
    format!("rolled out: {long}\n{lines}last: {long}\n")
}

/// The first node has the longest name that a node can have.
fn name(number: usize) -> String {
    match number {
        0 => "n".repeat(63),
        number => format!("node{number}"),
    }
}

/// The child process of the tests below. It exits here, because the harness would print below the
/// result.
#[expect(clippy::exit, reason = "a child of a test")]
fn show_a_roll(wanted: &str) -> ! {
    let numbers: Vec<usize> = wanted.split(' ').map(|n| n.parse().unwrap()).collect();
    let &[nodes, lines] = numbers.as_slice() else {
        panic!("{wanted}");
    };
    let cli = CommandLine::parse_from(["windlass", "status"]);
    let output = Output::new(&cli.global);
    output.error("printed before");
    let bar = output.progress("checks");
    bar.set_length(9);
    bar.set_position(1);
    output.error("printed beside a count");
    drop(bar);
    for number in 0..nodes {
        let column = format!("{}  ", name(number));
        output.wait_for(&format!(
            "{column}{}",
            "waits for a gate ü\u{1b}[2J ".repeat(9)
        ));
        output.error(&format!("printed beside node {number}."));
        output.step(&column, &Text::from("holds 2345e6b"));
    }
    // The live line is drawn again meanwhile.
    std::thread::sleep(Duration::from_millis(1100));
    output.text(&result(lines));
    drop(output);
    std::process::exit(0);
}

fn child(nodes: usize, lines: usize) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command
        .args(["--exact", "--nocapture"])
        .arg("output::tests::a_result_is_all_there_in_the_end_and_so_is_what_came_before")
        .env(CHILD, format!("{nodes} {lines}"));
    command
}

#[test]
fn a_result_is_all_there_in_the_end_and_so_is_what_came_before() {
    if let Ok(wanted) = std::env::var(CHILD) {
        show_a_roll(&wanted);
    }
    for (nodes, lines, rows, columns) in [
        (4, 3, 24, 80),
        (1, 0, 24, 80),
        (4, 3, 24, 20),
        (4, 100, 24, 80),
        (30, 3, 6, 40),
        (12, 30, 6, 11),
    ] {
        let shown = Shown::of(&child(nodes, lines), rows, columns).unwrap();
        assert_eq!(shown.code, Some(0), "{shown}");
        let result = result(lines);
        shown.ends_with(&result).has_once(&result);
        shown
            .has_once("printed before")
            .has_once("printed beside a count");
        for number in 0..nodes {
            shown
                .has_once(&format!("printed beside node {number}."))
                .has_once(&format!("{} holds 2345e6b", name(number)));
        }
        let text = shown.to_string();
        assert!(
            !text.contains("waits") && !text.contains("checks"),
            "{text}"
        );
    }
}

#[test]
fn a_pipe_gets_the_same_lines_and_nothing_that_moves() {
    let output = child(4, 3).output().unwrap();
    let (out, err) = (output.stdout, output.stderr);
    let (out, err) = (
        String::from_utf8(out).unwrap(),
        String::from_utf8(err).unwrap(),
    );
    assert!(out.ends_with(&result(3)), "{out}");
    assert!(!err.contains(['\u{1b}', '\r']), "{err}");
    let steps = err.lines().filter(|line| line.ends_with("  holds 2345e6b"));
    assert_eq!(steps.count(), 4, "{err}");
}

#[test]
fn a_reader_that_is_gone_stops_nothing() {
    let mut child = child(4, 3);
    let child = child.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = child.spawn().unwrap();
    drop(child.stderr.take());
    let output = child.wait_with_output().unwrap();
    let out = String::from_utf8(output.stdout).unwrap();
    assert!(
        output.status.success() && out.ends_with(&result(3)),
        "{out}"
    );
}
