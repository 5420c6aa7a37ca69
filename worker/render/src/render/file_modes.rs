//! Warns of a file's mode or owner that gives root or a secret away, or that makes sshd, sudo or
//! cron ignore the file. No service fails for these, so no gate would notice.

use windlass_model::codes::components::UNSAFE_PERMISSIONS;
use windlass_model::finding::Finding;
use windlass_model::ids::NodePath;
use windlass_model::release::FileMeta;

use crate::component::Folder;
use crate::component::format::FileEntry;

/// How the paths of files begin that root runs or obeys.
const TRUSTED_BY_ROOT: &str = "/etc/apt/ /etc/bash /etc/cron /etc/default/ /etc/docker/ /etc/environment \
    /etc/fail2ban/ /etc/fstab /etc/haproxy/haproxy.cfg /etc/hosts /etc/init.d/ /etc/ld.so /etc/logrotate /etc/modprobe.d/ \
    /etc/network/ /etc/nftables /etc/nsswitch.conf /etc/pam.d/ /etc/polkit-1/ /etc/profile /etc/rc.local \
    /etc/security/ /etc/ssh/ /etc/sudo /etc/sysctl /etc/systemd/system /etc/tmpfiles.d/ /etc/udev/ \
    /etc/update-motd.d/ /etc/windlass/firewall /etc/windlass/users /etc/wireguard/ /etc/xinetd /lib/systemd/ /root/ \
    /usr/lib/systemd/ /usr/local/lib/windlass/ /var/spool/cron/crontabs/root";
const PROGRAMS: &str = "/bin/ /sbin/ /usr/bin/ /usr/sbin/ /usr/local/bin/ /usr/local/sbin/";
const RUN_IF_EXECUTABLE: &str =
    "/etc/cron.hourly/ /etc/cron.daily/ /etc/cron.weekly/ /etc/cron.monthly/";
const READ_BY_ALL: [&str; 3] = ["/etc/hosts", "/etc/nsswitch.conf", "/etc/resolv.conf"];
/// Unrelated people or services have these in common.
const SHARED_NAMES: [&str; 4] = ["nobody", "nogroup", "staff", "users"];

#[derive(Debug, Clone, Copy)]
enum ModeProblem {
    WorldWritable,
    GivesRoot,
    SharedSecret,
    KeysIgnored,
    CronIgnores,
    Unreadable,
}

pub(super) fn unsafe_permissions(
    folder: &Folder,
    entry: &FileEntry,
    path: &NodePath,
    meta: &FileMeta,
) -> Option<Finding> {
    let (effect, hint) = match problem(path.as_str(), meta)? {
        ModeProblem::WorldWritable => (
            "every user can change it",
            "let only its owner write, as in \"0644\" or \"0755\"",
        ),
        ModeProblem::GivesRoot => (
            "a user other than root can change what root runs or obeys",
            "make root its owner, and let only the owner write",
        ),
        ModeProblem::SharedSecret => (
            "other users can read this secret",
            "use mode \"0600\", and the user who needs it as its owner",
        ),
        ModeProblem::KeysIgnored => (
            "sshd ignores these keys",
            "use mode \"0644\", and root or that user as its owner",
        ),
        ModeProblem::CronIgnores => (
            "cron ignores it",
            "use mode \"0644\" for a crontab, and \"0755\" for a script",
        ),
        ModeProblem::Unreadable => ("services cannot resolve names with it", "use mode \"0644\""),
    };
    let message = format!(
        "{path} has mode {} and owner {}, so {effect}",
        meta.mode, meta.owner
    );
    let place = folder.place(entry.mode.as_ref().unwrap_or(&entry.path));
    let finding = Finding::warning(UNSAFE_PERMISSIONS, message).at(place);
    Some(finding.in_component(folder.name()).hint(hint))
}

fn problem(path: &str, meta: &FileMeta) -> Option<ModeProblem> {
    let mode = u32::from_str_radix(&meta.mode, 8).ok()?;
    let (user, group) = meta.owner.split_once(':')?;
    let has = |bits: u32| mode & bits != 0;
    let is_in = |starts: &str| starts.split(' ').any(|start| path.starts_with(start));
    if has(0o002) {
        return Some(ModeProblem::WorldWritable);
    }
    if let Some(account) = account_of_keys(path) {
        // sshd reads the file as that account. Debian's lets only the owner's private group write.
        let read_bit = if user == account {
            0o400
        } else if group == account {
            0o040
        } else {
            0o004
        };
        let is_readable = account == "root" || has(read_bit);
        let is_strict = ["root", account].contains(&user)
            && (!has(0o020) || user == account && group == account);
        return (!is_readable || !is_strict).then_some(ModeProblem::KeysIgnored);
    }
    let others_write = user != "root" || has(0o020) && group != "root";
    let is_roots_key = is_in("/etc/ssh/ssh_host_ /root/.ssh/");
    let group_is_too_wide = has(0o040) && (is_roots_key || SHARED_NAMES.contains(&group));
    if others_write && (is_in(TRUSTED_BY_ROOT) || is_in(PROGRAMS)) {
        Some(ModeProblem::GivesRoot)
    } else if meta.secret && (group_is_too_wide || SHARED_NAMES.contains(&user)) {
        Some(ModeProblem::SharedSecret)
    } else if has(0o020) && is_in("/etc/cron.d/ /etc/crontab")
        || !has(0o111) && is_in(RUN_IF_EXECUTABLE)
    {
        Some(ModeProblem::CronIgnores)
    } else {
        (!has(0o004) && READ_BY_ALL.contains(&path)).then_some(ModeProblem::Unreadable)
    }
}

/// Whose authorized keys the file holds.
fn account_of_keys(path: &str) -> Option<&str> {
    match path
        .trim_end_matches('2')
        .strip_suffix("/.ssh/authorized_keys")
    {
        Some("/root") => Some("root"),
        Some(home) => home.strip_prefix("/home/"),
        None => path.strip_prefix("/etc/ssh/authorized_keys.d/"),
    }
}
