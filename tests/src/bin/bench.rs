//! `bench`: what `make bench` runs. Measures, prints tables, writes JSON; it fails if a tool does,
//! but never because of a time.

use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use clap::{Args, Parser, Subcommand, ValueEnum};
use windlass_tests::applications::Platform;
use windlass_tests::bench::{
    Machine, Report, RepositorySize, Tool, ToolRounds, Workspace, aims, applications, check_time,
    default_policy, edge, failing_tag, first_push, followed, hooks, idle, idle_cluster,
    idle_static, imports, markdown, measure_here, new_tag, previews, pushes, scales, views,
};
use windlass_tests::cluster::{Cluster, program};
use windlass_tests::lab::{Lab, LabSpec};

#[derive(Parser)]
#[command(
    name = "bench",
    about = "Measures Windlass beside other tools on the lab's nodes"
)]
struct Arguments {
    #[command(subcommand)]
    command: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// Everything, or what the options leave.
    Run(Box<Run>),
    /// The core with this many sites, one of them at this port, in this process; prints JSON.
    Core { sites: usize, port: usize },
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Part {
    Core,
    Checks,
    Pushes,
    IdleWorker,
    Tools,
    DefaultPolicy,
    Previews,
    Hooks,
    Views,
    Edge,
    IdleStatic,
    IdleCluster,
    Followed,
    NewTag,
    FirstPush,
}

#[derive(Args)]
struct Run {
    /// The parts to measure (default: all).
    #[arg(long, value_enum, value_delimiter = ',')]
    only: Vec<Part>,
    /// How often the tools do every scenario; 0: leave it out.
    #[arg(long, default_value_t = 3, env = "BENCH_ROUNDS")]
    rounds: usize,
    /// In how many of these rounds pyinfra and Ansible take part, which need minutes for each.
    #[arg(long, default_value_t = 3, env = "BENCH_SLOW_ROUNDS")]
    slow_rounds: usize,
    /// How many processes measure each size of the core; 0: leave it out.
    #[arg(long, default_value_t = 5, env = "BENCH_CORE_ROUNDS")]
    core_rounds: usize,
    /// How often each generated repository is checked, and each input imported; 0: leave it out.
    #[arg(long, default_value_t = 3, env = "BENCH_CHECK_ROUNDS")]
    check_rounds: usize,
    /// Generated repositories with more nodes are left out.
    #[arg(long, default_value_t = 100, env = "BENCH_CHECK_NODES")]
    check_nodes: u16,
    /// How long the idle worker and cluster are measured; 0: leave them out. Under 10 overstates the
    /// worker's processor time, and under 5 can miss the cluster's rarer checks.
    #[arg(long, default_value_t = 10, env = "BENCH_IDLE_MINUTES")]
    idle_minutes: u8,
    /// How often hooks are sent through RabbitMQ; 0: leave it out.
    #[arg(long, default_value_t = 5, env = "BENCH_HOOK_ROUNDS")]
    hook_rounds: usize,
    /// How often a push is followed to the first node, through each queue; 0: leave it out.
    #[arg(long, default_value_t = 3, env = "BENCH_PUSH_ROUNDS")]
    push_rounds: usize,
    /// How often each kind of release of a followed application is timed; 0: leave it out.
    #[arg(long, default_value_t = 3, env = "BENCH_FOLLOWED_ROUNDS")]
    followed_rounds: usize,
    /// How often a new image tag is rolled out, beside `docker service update`; 0: leave it out.
    #[arg(long, default_value_t = 3, env = "BENCH_TAG_ROUNDS")]
    tag_rounds: usize,
    /// How many pull requests are opened until their comment says what merging would do; 0: leave
    /// it out.
    #[arg(long, default_value_t = 5, env = "BENCH_PREVIEW_ROUNDS")]
    preview_rounds: usize,
    /// How many sites the previewed repository has.
    #[arg(long, default_value_t = 500, env = "BENCH_PREVIEW_SITES", value_parser = clap::value_parser!(u16).range(10..=5000))]
    preview_sites: u16,
    /// How often each view of the web UI is loaded; 0: leave it out.
    #[arg(long, default_value_t = 20, env = "BENCH_VIEW_ROUNDS")]
    view_rounds: usize,
    /// How many sites the web UI has to show.
    #[arg(long, default_value_t = 1000, env = "BENCH_VIEW_SITES", value_parser = clap::value_parser!(u16).range(2..=5000))]
    view_sites: u16,
    /// The tools (default: all). Ratios need the floor.
    #[arg(long, value_enum, value_delimiter = ',', env = "BENCH_TOOLS")]
    tools: Vec<Tool>,
    /// The virtual environment with pyinfra and Ansible.
    #[arg(long)]
    venv: PathBuf,
    /// The program to measure. Unless it is beside this one, give it in the variable.
    #[arg(long, env = "WINDLASS_BIN")]
    windlass: PathBuf,
    /// Where the tools' output goes.
    #[arg(long)]
    logs: PathBuf,
    /// Written after each section, with the tables beside it as `.md`.
    #[arg(long)]
    json: PathBuf,
}

impl Run {
    /// Zero for a part that is not selected.
    fn rounds_of(&self, part: Part) -> usize {
        if !self.only.is_empty() && !self.only.contains(&part) {
            return 0;
        }
        match part {
            Part::Core => self.core_rounds,
            Part::Checks => self.check_rounds,
            Part::Pushes => self.push_rounds,
            Part::IdleWorker | Part::IdleStatic | Part::IdleCluster => self.idle_minutes.into(),
            Part::Tools | Part::DefaultPolicy => self.rounds,
            Part::Previews => self.preview_rounds,
            Part::Hooks => self.hook_rounds,
            Part::Views => self.view_rounds,
            Part::Followed => self.followed_rounds,
            Part::NewTag => self.tag_rounds,
            Part::Edge | Part::FirstPush => 1,
        }
    }

    fn idle_window(&self) -> Duration {
        Duration::from_mins(self.idle_minutes.into())
    }
}

fn main() -> ExitCode {
    let result = match Arguments::parse().command {
        Verb::Run(run) => measure(&run),
        Verb::Core { sites, port } => core(sites, port),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("bench: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn core(sites: usize, port: usize) -> Result<()> {
    println!("{}", serde_json::to_string(&measure_here(sites, port)?)?);
    Ok(())
}

fn measure(run: &Run) -> Result<()> {
    ensure!(
        program()?.canonicalize()? == run.windlass.canonicalize()?,
        "the labs would run another program than --windlass: set WINDLASS_BIN instead"
    );
    fs::create_dir_all(&run.logs)?;
    let mut sections = Sections {
        run,
        report: Report {
            machine: Machine::here(),
            ..Report::default()
        },
    };
    sections.offline();
    sections.with_aims();
    sections.without_aims();
    sections.with_applications();
    println!("{}", sections.tables());
    sections.save()?;
    eprintln!(
        "bench: {} has all figures, {} the tools' output",
        run.json.display(),
        run.logs.display()
    );
    let failures = sections.report.failures();
    ensure!(failures.is_empty(), "failed:\n{}", failures.join("\n"));
    Ok(())
}

struct Sections<'a> {
    run: &'a Run,
    report: Report,
}

impl Sections<'_> {
    /// Runs a section that has rounds. Neither its failure nor a kill loses the earlier results.
    fn section(&mut self, name: &str, rounds: usize, work: impl FnOnce(&mut Report) -> Result<()>) {
        if rounds == 0 {
            return;
        }
        let began = Instant::now();
        let result = catch_unwind(AssertUnwindSafe(|| work(&mut self.report)))
            .unwrap_or_else(|_| Err(anyhow!("it panicked")));
        eprintln!("bench: {name}: took {} s", began.elapsed().as_secs());
        if let Err(error) = result {
            eprintln!("bench: {name}: FAILED: {error:#}");
            self.report.missing.push(format!("{name}: {error:#}"));
        }
        self.report.machine.finished();
        if let Err(error) = self.save() {
            eprintln!("bench: {error:#}");
        }
    }

    fn tables(&self) -> String {
        markdown(&self.report) + &aims(&self.report)
    }

    fn save(&self) -> Result<()> {
        write(&self.run.json.with_extension("md"), &self.tables())?;
        write(&self.run.json, &serde_json::to_string_pretty(&self.report)?)
    }

    fn offline(&mut self) {
        let run = self.run;
        self.section("the core", run.rounds_of(Part::Core), |report| {
            report.core = scales(&std::env::current_exe()?, run.core_rounds)?;
            Ok(())
        });
        for size in RepositorySize::ALL {
            if size.nodes <= usize::from(run.check_nodes) {
                let name = format!("check of {} nodes and {} sites", size.nodes, size.sites);
                self.section(&name, run.rounds_of(Part::Checks), |report| {
                    report
                        .checks
                        .push(check_time(&run.windlass, size, run.check_rounds)?);
                    Ok(())
                });
            }
        }
        self.section("imports", run.rounds_of(Part::Checks), |report| {
            report.imports = imports(&run.windlass, run.check_rounds)?;
            Ok(())
        });
        self.section("the edge", run.rounds_of(Part::Edge), |report| {
            report.edge = Some(edge(&run.windlass)?);
            Ok(())
        });
    }

    fn with_aims(&mut self) {
        let (run, mut starter) = (self.run, None);
        let idle_minutes = run.rounds_of(Part::IdleWorker);
        let push_rounds = run.rounds_of(Part::Pushes);
        self.section("the starter's lab", push_rounds + idle_minutes, |_| {
            let lab = Lab::boot(&LabSpec::default())?;
            starter = Some((Cluster::make(&lab)?, lab));
            Ok(())
        });
        if let Some((cluster, lab)) = starter {
            self.section("pushes", push_rounds, |report| {
                report.pushes = Some(pushes(&lab, &cluster, run.push_rounds)?);
                Ok(())
            });
            self.section("the idle worker", idle_minutes, |report| {
                let window = run.idle_window();
                report.idle = Some(idle(&lab, &cluster, &run.windlass, window, &run.logs)?);
                Ok(())
            });
        }
        self.section("the tools", run.rounds_of(Part::Tools), |report| {
            on_nodes(run, report)
        });
        let rounds = run.rounds_of(Part::DefaultPolicy);
        self.section("the default policy", rounds, |report| {
            let (lab, folder) = (Lab::boot(&LabSpec::default())?, tempfile::tempdir()?);
            let mut work = Workspace::create(&lab, folder.path(), &run.windlass, &run.venv)?;
            report.default_policy = Some(default_policy(&lab, &mut work, rounds, &run.logs)?);
            Ok(())
        });
        self.section("previews", run.rounds_of(Part::Previews), |report| {
            report.previews = Some(previews(
                &run.windlass,
                run.preview_sites,
                run.preview_rounds,
                &run.logs,
            )?);
            Ok(())
        });
    }

    fn without_aims(&mut self) {
        let run = self.run;
        self.section("hooks", run.rounds_of(Part::Hooks), |report| {
            report.hooks = Some(hooks(&run.windlass, run.hook_rounds, &run.logs)?);
            Ok(())
        });
        self.section("the web UI", run.rounds_of(Part::Views), |report| {
            report.views = Some(views(
                &run.windlass,
                run.view_sites,
                run.view_rounds,
                &run.logs,
            )?);
            Ok(())
        });
    }

    fn with_applications(&mut self) {
        let run = self.run;
        let keep_log = |platform: &Platform, name: &str| {
            let log = platform.worker.log().unwrap_or_default();
            _ = write(&run.logs.join(name), &log);
        };
        let rounds = run.rounds_of(Part::Followed);
        self.section("a followed application", rounds, |report| {
            let log = run.logs.join("followed.log");
            followed(
                &run.windlass,
                rounds,
                &log,
                &mut report.followed,
                &mut report.fault_costs,
            )
        });
        // Each has its own lab, so that neither result depends on which parts are selected.
        self.section("a new tag", run.rounds_of(Part::NewTag), |report| {
            let platform = applications(false)?;
            let measured = new_tag(&platform, run.tag_rounds);
            let failing = failing_tag(&platform, &run.logs.join("failing-tag.log"));
            keep_log(&platform, "new-tag.log");
            report.failing_tag_seconds = failing.as_ref().ok().copied();
            report.new_tag = Some(measured?);
            failing.map(drop)
        });
        let static_minutes = run.rounds_of(Part::IdleStatic);
        let idle_minutes = run.rounds_of(Part::IdleCluster);
        let mut blog = None;
        self.section("the blog's lab", static_minutes + idle_minutes, |_| {
            blog = Some(applications(true)?);
            Ok(())
        });
        if let Some(platform) = blog {
            self.section("idle with a static file", static_minutes, |report| {
                report.idle_cluster = idle_static(&platform, run.idle_window())?;
                Ok(())
            });
            self.section("the idle cluster", idle_minutes, |report| {
                let nodes = idle_cluster(&platform, run.idle_window())?;
                report.idle_cluster.extend(nodes);
                Ok(())
            });
            keep_log(&platform, "idle-cluster.log");
        }
        self.section("the first push", run.rounds_of(Part::FirstPush), |report| {
            first_push(&run.logs, &mut report.first_push)
        });
    }
}

fn on_nodes(run: &Run, report: &mut Report) -> Result<()> {
    let tools = if run.tools.is_empty() {
        Tool::ALL.to_vec()
    } else {
        run.tools.clone()
    };
    let lab = Lab::boot(&LabSpec::default())?;
    report.machine.measure_login(&lab);
    let folder = tempfile::tempdir()?;
    let mut work = Workspace::create(&lab, folder.path(), &run.windlass, &run.venv)?;
    let rounds = ToolRounds {
        lab: &lab,
        tools: &tools,
        rounds: run.rounds,
        slow_rounds: run.slow_rounds,
        logs: &run.logs,
    };
    report.nodes = rounds.nearby(&mut work)?;
    let distant = rounds.distant(&mut work, &report.nodes)?;
    report.nodes.extend(distant);
    Ok(())
}

fn write(path: &Path, text: &str) -> Result<()> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
}
