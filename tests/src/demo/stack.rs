//! `make demo STACK=1`: the example `stack` is deployed, updated, and loses a VPS.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use serde_json::Value;

use super::screen::Screen;
use crate::whole_stack::{VPSS, WholeStack};

/// The machines need the processors.
const POLL: Duration = Duration::from_secs(3);

/// Returns an error where a step does not do what it claims. With `keep` everything keeps running.
pub fn play_stack(keep: bool) -> Result<()> {
    let mut screen = Screen::new();
    if std::env::var_os("WINDLASS_STACK_LAB").is_some() {
        return tour(&WholeStack::up()?, &mut screen);
    }
    screen.chapter("Three empty VPSs, and three empty machines at home behind NAT");
    screen.command("windlass init cluster --example stack --domain example.org --node …");
    screen.command("windlass worker install control");
    let mut stack = WholeStack::boot()?;
    if keep {
        stack.lab.keep()?;
    }
    let result = deploy(&stack, &mut screen).and_then(|()| tour(&stack, &mut screen));
    if keep {
        screen.say(&format!(
            "\nEverything is left running. For a shell in the checkout, as root:\n\
             tests/lab/stack/desk.sh {} bash   and in the end: make lab-down",
            stack.lab.number()
        ));
    }
    result
}

fn deploy(stack: &WholeStack, screen: &mut Screen) -> Result<()> {
    screen.chapter("One push builds everything");
    screen.say("A VPS builds the shop's image. The worker adds rolls for the certificates.");
    screen.command("git push");
    let milestones = follow(stack, screen, "deploy")?;
    screen.say(&milestones);
    Ok(())
}

fn tour(stack: &WholeStack, screen: &mut Screen) -> Result<()> {
    screen.chapter("What runs now");
    screen.command("windlass status");
    screen.say(&stack.says(&["status"])?.out);
    stack.sh("eventually 60 works")?;
    screen.say("Each VPS serves DNS, the shop and WordPress, and forwards the wiki and Git home.");
    stack.sh("start_writers")?;
    screen.say("From now on, visitors store rows and files in the shop through every VPS.");
    let played = new_image(stack, screen).and_then(|()| lost_vps(stack, screen));
    stack.sh("stop_writers")?;
    played
}

fn new_image(stack: &WholeStack, screen: &mut Screen) -> Result<()> {
    screen.chapter("A new version of the shop");
    let edit = "sed -i '/RELEASE/ s/1/2/' stacks/shop/compose.yaml";
    screen.command(edit);
    stack.sh(edit)?;
    screen.command("git commit -am 'Deploy shop 2' && git push");
    let outcome = follow(stack, screen, "push 'Deploy shop 2'")?;
    screen.claim(outcome == "rolled-out", "rolled out, one VPS at a time")?;
    for vps in VPSS {
        let body = stack.sh(&format!("fetch {vps} shop / | grep -o 'Release [^<]*'"))?;
        screen.claim(
            body.starts_with("Release 2 on"),
            &format!("https://shop.example.org/ through {vps}: {body}"),
        )?;
    }
    Ok(())
}

fn lost_vps(stack: &WholeStack, screen: &mut Screen) -> Result<()> {
    screen.chapter("vps1 loses power");
    stack.sh("before_fault")?;
    stack.lab.node("vps1").kill()?;
    stack.sh("keeps_serving node vps1; is_reported node vps1")?;
    screen.say("DNS hands out only vps2 and vps3, which accept writes. The owner is notified:");
    screen.say(&stack.sh("new_alerts | jq -r .title")?);

    screen.chapter("It returns");
    let began = Instant::now();
    stack.lab.node("vps1").start()?;
    stack.sh("recovers")?;
    let seconds = began.elapsed().as_secs();
    screen.say(&format!("All its services are back after {seconds} s."));
    screen.say(&stack.sh("nothing_is_lost")?);
    Ok(())
}

/// Runs a script, and shows the worker's rolls meanwhile. Returns the script's output.
fn follow(stack: &WholeStack, screen: &mut Screen, script: &str) -> Result<String> {
    let mut shown = list(stack, "/rolls", "").len();
    thread::scope(|scope| {
        let running = scope.spawn(|| stack.sh(script));
        loop {
            let is_over = running.is_finished();
            for report in list(stack, "/rolls", "").iter().rev().skip(shown) {
                screen.outcome(&stack.lab, report)?;
                shown += 1;
            }
            if is_over {
                return running
                    .join()
                    .ok()
                    .context("the script's thread panicked")?;
            }
            let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
            let states: Vec<_> = list(stack, "/clusters/example", "/live/nodes")
                .iter()
                .map(|node| (text(&node["node"]), text(&node["state"])))
                .collect();
            screen.progress(&states);
            thread::sleep(POLL);
        }
    })
}

/// The array at `pointer` in a response of the worker's API; empty while there is none.
fn list(stack: &WholeStack, path: &str, pointer: &str) -> Vec<Value> {
    let body = stack.sh(&format!("api /api/v1{path}")).unwrap_or_default();
    let response: Value = serde_json::from_str(&body).unwrap_or_default();
    let array = response.pointer(pointer).and_then(Value::as_array);
    array.cloned().unwrap_or_default()
}
