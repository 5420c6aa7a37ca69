//! The owner's computer: a shell that reaches only the lab, with an empty home and no Git identity.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context as _, Result};
use windlass_tests::cluster::{Said, program};
use windlass_tests::lab::{Lab, LabSpec};

pub(super) struct Owner {
    pub(super) lab: Lab,
    pub(super) home: PathBuf,
}

impl Owner {
    /// The lab's SSH key is `~/.ssh/servers`, where `ssh` does not look by default.
    pub(super) fn boot(spec: &LabSpec) -> Result<Self> {
        let mut lab = Lab::boot(spec)?;
        if std::env::var_os("WINDLASS_KEEP_LAB").is_some() {
            lab.keep()?;
            println!("lab {} is kept", lab.number());
        }
        let home = lab.dir().join("home");
        fs::create_dir_all(home.join(".ssh"))?;
        fs::copy(lab.ssh_key(), home.join(".ssh/servers"))?;
        // ssh takes the home folder from /etc/passwd.
        let users = fs::read_to_string("/etc/passwd")?;
        let users = users.replace(":/root:", &format!(":{}:", home.display()));
        fs::write(home.join(".passwd"), users)?;
        fs::write(
            home.join(".resolv.conf"),
            format!("nameserver {}\n", lab.outside_ip()),
        )?;
        fs::write(home.join(".gitconfig"), "[user]\nuseConfigOnly = true\n")?;
        fs::write(home.join(".profile"), "")?;
        let shell = format!(
            r#"set -e; cd {}
for file in passwd resolv.conf; do mount --bind .$file /etc/$file; done
exec env -i HOME="$PWD" PATH='{}:/usr/sbin:/usr/bin' GIT_CONFIG_NOSYSTEM=1 sh -ec ". ./.profile; $1"
"#,
            home.display(),
            program()?.parent().context("a folder")?.display()
        );
        fs::write(home.join(".shell"), shell)?;
        Ok(Self { lab, home })
    }

    /// The owner of a kept lab.
    pub(super) fn attach(number: u8) -> Result<Self> {
        let lab = Lab::attach(number)?;
        let home = lab.dir().join("home");
        Ok(Self { lab, home })
    }

    /// Makes a line such as `cd` or `export` apply to all later commands.
    pub(super) fn add_to_profile(&self, line: &str) -> Result<()> {
        let profile = self.home.join(".profile");
        let text = fs::read_to_string(&profile)? + line + "\n";
        Ok(fs::write(profile, text)?)
    }

    pub(super) fn command(&self, script: &str) -> Command {
        let mut command = self.lab.run_in_net("unshare");
        command
            .args(["--mount", "sh"])
            .arg(self.home.join(".shell"))
            .arg(script);
        command
    }

    /// Without a terminal.
    pub(super) fn runs(&self, script: &str) -> Result<Said> {
        let said = Said::of(&mut self.command(script))?;
        println!("$ {script}\n{}{}", said.err, said.out);
        Ok(said)
    }

    #[track_caller]
    pub(super) fn succeeds(&self, script: &str) -> Result<Said> {
        Ok(self.runs(script)?.ended(0))
    }

    /// In a terminal, with this answer to a question.
    pub(super) fn types(&self, line: &str, answer: &str) -> Result<Said> {
        let line = line.replace('\'', r"'\''");
        self.runs(&format!(
            "echo {answer} | NO_COLOR=1 script --quiet --return --command '{line}' /dev/null"
        ))
    }

    /// As the machine's console shows it.
    pub(super) fn fingerprint(&self, node: &str) -> Result<String> {
        let script = "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub | cut -d ' ' -f 2";
        self.lab.node(node).sh(script)
    }
}
