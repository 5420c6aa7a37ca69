//! The story from boot to an application's rollback.

use std::time::Instant;

use anyhow::Context;

use super::screen::Screen;
use super::steps::Stage;
use crate::broker::Broker;
use crate::lab::{Disk, Lab, LabSpec};

/// The queue of the worker's events.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Queue {
    Embedded,
    /// A real RabbitMQ of the demo's own.
    Amqp,
}

/// Plays the story; returns an error where a step does not do what it claims. With `keep`
/// everything keeps running.
pub fn play(queue: Queue, keep: bool) -> anyhow::Result<()> {
    let began = Instant::now();
    let spec = LabSpec {
        // Room for Docker. Only what is written takes memory.
        disk: Disk::Memory { mib: 4096 },
        ..LabSpec::default()
    };
    Lab::availability(&spec).context("the demo boots four machines, and this machine cannot")?;
    let mut screen = Screen::new();

    screen.chapter(match queue {
        Queue::Embedded => "Four empty Debian machines, a Git repository, a worker",
        Queue::Amqp => "Four empty Debian machines, a Git repository, RabbitMQ, a worker",
    });
    let (lab, broker) = boot(&spec, queue, keep)?;
    let mut stage = Stage::set(&lab, broker, &mut screen)?;
    let result = play_steps(&mut stage, &mut screen);
    if let Err(error) = &result {
        screen.say(&format!(
            "\nthe demo stopped: {error:#}\n\nthe worker's last words:\n{}",
            stage.worker_log(25)
        ));
    }
    if keep {
        screen.say(&stage.leave_running()?);
    } else if result.is_ok() {
        screen.say(
            "\nKEEP=1 make demo leaves the machines and the worker running for you to look at.",
        );
    }
    result?;
    screen.say(&format!(
        "The whole story took {:.0} s.",
        began.elapsed().as_secs_f32()
    ));
    Ok(())
}

/// The broker takes longer than the machines, so both start at the same time.
fn boot(spec: &LabSpec, queue: Queue, keep: bool) -> anyhow::Result<(Lab, Option<Broker>)> {
    std::thread::scope(|scope| {
        let broker = (queue == Queue::Amqp).then(|| scope.spawn(Broker::start));
        let lab = if keep {
            Lab::boot_kept(spec)
        } else {
            Lab::boot(spec)
        };
        let broker = match broker.map(std::thread::ScopedJoinHandle::join) {
            Some(Ok(started)) => Some(started.context("RabbitMQ does not start")?),
            Some(Err(_)) => anyhow::bail!("starting RabbitMQ panicked"),
            None => None,
        };
        Ok((lab?, broker))
    })
}

fn play_steps(stage: &mut Stage<'_>, screen: &mut Screen) -> anyhow::Result<()> {
    stage.first_push(screen)?;
    stage.new_site(screen)?;
    stage.certificate(screen)?;
    stage.refused_config(screen)?;
    stage.broken_site(screen)?;
    stage.locked_out(screen)?;
    stage.settle_events(screen)?;
    stage.count_requests(screen)?;
    stage.add_application(screen)?;
    stage.release_application(screen)
}
