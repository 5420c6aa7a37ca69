//! `demo`: what `make demo` runs.

use std::process::ExitCode;

use windlass_tests::demo::{Queue, play, play_stack};

fn main() -> ExitCode {
    let is_on = |name: &str| std::env::var_os(name).is_some_and(|value| value == "1");
    let keep = is_on("KEEP");
    let queue = match std::env::var("QUEUE").unwrap_or_default().as_str() {
        "" | "embedded" => Queue::Embedded,
        "amqp" => Queue::Amqp,
        other => {
            eprintln!("there is no QUEUE={other}: leave it out, or say QUEUE=amqp");
            return ExitCode::from(2);
        }
    };
    let played = if is_on("STACK") {
        play_stack(keep)
    } else {
        play(queue, keep)
    };
    match played {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("\nthe demo failed: {error:#}");
            ExitCode::FAILURE
        }
    }
}
