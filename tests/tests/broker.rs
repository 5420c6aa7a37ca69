//! The brokers that other tests start leave nothing behind, and their proxy cuts and stalls.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use windlass_tests::broker::{Broker, Proxy};
use windlass_tests::lab::wait_until;

const SOON: Duration = Duration::from_secs(60);

fn processes_of(dir: &Path) -> usize {
    let mark = format!("WINDLASS_BROKER={}", dir.display());
    let marked = |pid: &Path| {
        let environment = fs::read(pid.join("environ")).unwrap_or_default();
        environment
            .split(|byte| *byte == 0)
            .any(|one| one == mark.as_bytes())
    };
    let all = fs::read_dir("/proc").unwrap();
    all.filter(|entry| marked(&entry.as_ref().unwrap().path()))
        .count()
}

fn is_gone(dir: &Path) -> bool {
    !dir.exists() && processes_of(dir) == 0
}

/// Set in the copy of the test below that owns the broker: how that process ends.
const OWNER: &str = "WINDLASS_TEST_BROKER_OWNER";

fn own_a_broker(how: &str) -> ! {
    let broker = Broker::start().unwrap();
    println!("started {}", broker.dir().display());
    assert_ne!(how, "panic", "on purpose");
    loop {
        std::thread::park();
    }
}

#[test]
fn a_broker_goes_with_its_owner_however_that_ends() -> Result<()> {
    if let Ok(how) = std::env::var(OWNER) {
        own_a_broker(&how);
    }
    let this_test = "broker::a_broker_goes_with_its_owner_however_that_ends";
    for how in ["panic", "kill"] {
        let mut child = Command::new(std::env::current_exe()?)
            .args(["--exact", "--nocapture", this_test])
            .env(OWNER, how)
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()?;
        let lines = BufReader::new(child.stdout.take().context("a pipe")?).lines();
        let mut started = lines.map_while(Result::ok).filter_map(|line| {
            let (_, dir) = line.split_once("started ")?;
            Some(Path::new(dir).to_owned())
        });
        let dir = started.next().context("it did not start")?;
        if how == "kill" {
            ensure!(processes_of(&dir) > 0);
            child.kill()?;
        }
        child.wait()?;
        wait_until(SOON, || is_gone(&dir)).context(how)?;
    }
    Ok(())
}

#[test]
fn a_proxy_passes_on_cuts_and_keeps_silent() -> Result<()> {
    let echo = std::net::TcpListener::bind("127.0.0.1:0")?;
    let proxy = Proxy::to(echo.local_addr()?)?;
    std::thread::spawn(move || {
        for stream in echo.incoming().map_while(Result::ok) {
            std::thread::spawn(move || {
                let mut reader = stream.try_clone().unwrap();
                let _ = std::io::copy(&mut reader, &mut &stream);
            });
        }
    });
    let connect = || -> Result<TcpStream> {
        let stream = TcpStream::connect(("127.0.0.1", proxy.port()))?;
        stream.set_read_timeout(Some(Duration::from_millis(500)))?;
        Ok(stream)
    };
    let said = |stream: &mut TcpStream| -> std::io::Result<u8> {
        stream.write_all(b"x")?;
        let mut byte = [0];
        stream.read_exact(&mut byte)?;
        Ok(byte[0])
    };
    let mut stream = connect()?;
    ensure!(said(&mut stream)? == b'x' && proxy.connections() == 1);
    proxy.silence();
    ensure!(said(&mut stream).is_err());
    proxy.mend();
    let mut late = [0];
    stream.set_read_timeout(Some(SOON))?;
    stream.read_exact(&mut late)?;
    proxy.cut();
    ensure!(said(&mut stream).is_err());
    ensure!(said(&mut connect()?).is_err());
    proxy.mend();
    ensure!(said(&mut connect()?)? == b'x');
    Ok(())
}
