//! Makes every path of `worker.yaml` absolute, so that the working directory does not matter.

use std::path::{Path, PathBuf};

use super::Config;

/// systemd's `LoadCredential` puts files into a folder that only systemd knows in advance.
pub const CREDENTIALS: &str = "$CREDENTIALS_DIRECTORY";

/// That folder of the shipped unit, while it runs. Root and the worker's user may read it.
pub const SERVICE_CREDENTIALS: &str = "/run/credentials/windlass.service";

/// The configuration that the shipped unit reads.
pub const SERVICE_CONFIG: &str = "/etc/windlass/worker.yaml";

/// The folders that the paths of the configuration begin in.
pub(super) struct Bases<'a> {
    /// The folder of the configuration file.
    pub(super) folder: &'a Path,
    pub(super) credentials: Option<&'a Path>,
}

impl Bases<'_> {
    pub(super) fn resolve(&self, config: &mut Config) -> Result<(), String> {
        self.path(&mut config.state)?;
        let ssh = &mut config.ssh.identity_file;
        let options = [
            ssh,
            &mut config.certificates,
            &mut config.secrets,
            &mut config.ca_file,
            &mut config.broker.password_file,
            &mut config.broker.ca_file,
            &mut config.broker.certificate_file,
        ];
        for path in options.into_iter().flatten() {
            self.path(path)?;
        }
        for path in &mut config.age_identities {
            self.path(path)?;
        }
        if let Some(hook) = &mut config.hook {
            for path in &mut hook.value.secret_files {
                self.path(path)?;
            }
        }
        if let Some(api) = &mut config.api {
            self.path(&mut api.value.token_file)?;
        }
        for cluster in &mut config.clusters {
            let repository = &mut cluster.value.repository;
            let files = [
                &mut repository.token_file,
                &mut repository.key_file,
                &mut repository.ca_file,
                &mut repository.signed_by,
            ];
            for path in files.into_iter().flatten() {
                self.path(path)?;
            }
            if let Some(forge) = &mut cluster.value.forge {
                self.path(&mut forge.token_file)?;
                if let Some(path) = &mut forge.ca_file {
                    self.path(path)?;
                }
            }
        }
        for path in config.notify.iter_mut().flat_map(|own| own.value.files()) {
            self.path(path)?;
        }
        trust_everywhere(config);
        Ok(())
    }

    fn path(&self, path: &mut PathBuf) -> Result<(), String> {
        *path = match (path.strip_prefix(CREDENTIALS), self.credentials) {
            (Ok(rest), Some(credentials)) => credentials.join(rest),
            (Ok(_), None) => {
                return Err(format!(
                    "{} needs systemd's LoadCredential=, and CREDENTIALS_DIRECTORY is not set: start the service, or set it to a folder that has the file",
                    path.display()
                ));
            }
            (Err(_), _) => self.folder.join(&path),
        };
        Ok(())
    }
}

/// An operator names a private authority once: the broker and the forges trust `ca_file` beside the
/// machine's roots, unless they have one of their own.
fn trust_everywhere(config: &mut Config) {
    let Some(file) = &config.ca_file else { return };
    if config.queue.value.starts_with("amqps://") {
        config.broker.ca_file.get_or_insert_with(|| file.clone());
    }
    let forges = config.clusters.iter_mut();
    for forge in forges.filter_map(|cluster| cluster.value.forge.as_mut()) {
        forge.ca_file.get_or_insert_with(|| file.clone());
    }
}
