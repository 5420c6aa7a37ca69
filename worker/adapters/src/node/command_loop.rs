//! A shell on a node that runs one command after another. An SSH session for each would cost an
//! `ssh`, a login shell and several round trips, which is more than most commands take.

use std::io::{self, ErrorKind};
use std::process::Stdio;

use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command};
use windlass_model::shell::shell_quote;

/// A request is the line `MARK SIZE COMMAND`, then SIZE bytes of input. The reply is the command's
/// standard error, its standard output and its exit status, each followed by the line `MARK`. It is
/// written at once, because sshd holds a second small packet back until the first is acknowledged.
const SCRIPT: &str = r#"nl='
'
while read -r mark size words; do
eval "set -- $words"
if [ "$size" = 0 ]; then out=$("$@" </dev/null)
else out=$(head -c "$size" | { "$@"; code=$?; cat >/dev/null; exit $code; }); fi
printf '\n%s\n%s\n%s\n%s\n%s\n' "$mark" "$out" "$mark" $? "$mark"
done 2>&1"#;
pub(super) const LOOP_COMMAND: [&str; 3] = ["sh", "-c", SCRIPT];
/// From here on, a status is the shell's: the command was not found, or was killed.
const NOT_FOUND: u8 = 127;

pub(super) struct CommandLoop {
    ssh: Child,
    requests: ChildStdin,
    replies: BufReader<ChildStdout>,
    errors: ChildStderr,
}

/// Lines of text.
pub(super) struct Printed {
    pub(super) stdout: Vec<u8>,
    pub(super) stderr: Vec<u8>,
}

impl CommandLoop {
    /// `ssh` must run `LOOP_COMMAND`.
    pub(super) fn start(mut ssh: Command) -> io::Result<Self> {
        // After Ctrl-C at a terminal, the rollback still needs this connection.
        ssh.process_group(0);
        ssh.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut ssh = ssh.stderr(Stdio::piped()).kill_on_drop(true).spawn()?;
        let pipes = (ssh.stdin.take(), ssh.stdout.take(), ssh.stderr.take());
        let (Some(requests), Some(replies), Some(errors)) = pipes else {
            return Err(ErrorKind::BrokenPipe.into());
        };
        Ok(Self {
            ssh,
            requests,
            replies: BufReader::new(replies),
            errors,
        })
    }

    pub(super) fn is_running(&mut self) -> bool {
        matches!(self.ssh.try_wait(), Ok(None))
    }

    /// Only a loop whose reply was read to its end can be used again.
    pub(super) async fn run(mut self, argv: &[&str], stdin: &[u8]) -> io::Result<(Printed, Self)> {
        let mark = uuid::Uuid::new_v4().to_string();
        let words = Vec::from_iter(argv.iter().map(|word| shell_quote(word))).join(" ");
        let words = words.replace('\n', r#"'"$nl"'"#);
        let line = format!("{mark} {} {words}\n", stdin.len());
        let request = [line.as_bytes(), stdin].concat();
        let sending = self.requests.write_all(&request);
        let (_, reply) = tokio::join!(sending, reply(&mut self.replies, &mark));
        let Some([stderr, stdout, status]) = reply else {
            return Err(self.ended().await);
        };
        match String::from_utf8_lossy(&status).trim().parse::<u8>() {
            Ok(..NOT_FOUND) => Ok((Printed { stdout, stderr }, self)),
            Ok(NOT_FOUND) => Err(io::Error::other("the command was not found")),
            _ => Err(io::Error::other("the command was killed")),
        }
    }

    /// With what sshd or the login shell printed, such as that the password has expired.
    async fn ended(self) -> io::Error {
        drop(self.requests);
        let mut printed = Vec::new();
        let _ = self.errors.take(4096).read_to_end(&mut printed).await;
        let printed = String::from_utf8_lossy(&printed);
        let parts = std::iter::once("the connection ended").chain(printed.lines());
        io::Error::other(Vec::from_iter(parts).join(": "))
    }
}

async fn reply(replies: &mut BufReader<ChildStdout>, mark: &str) -> Option<[Vec<u8>; 3]> {
    let end = format!("{mark}\n");
    let mut parts: [Vec<u8>; 3] = Default::default();
    for part in &mut parts {
        while !part.ends_with(end.as_bytes()) {
            if replies.read_until(b'\n', part).await.ok()? == 0 {
                return None;
            }
        }
        part.truncate(part.len() - end.len());
    }
    Some(parts)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn local(script: &str) -> CommandLoop {
        let mut sh = Command::new("sh");
        sh.args(["-c", script]);
        CommandLoop::start(sh).unwrap()
    }

    #[tokio::test]
    async fn arguments_stay_text_and_unread_input_is_no_request() {
        let input = "mark 0 echo wrong\n".repeat(20_000);
        let word = " it's\n$(echo a) `echo b` \\ \"$nl\" * ";
        let cases = [
            (
                vec!["printf", "<%s>", word, ""],
                "",
                format!("<{word}><>\n"),
            ),
            (vec!["false"], input.as_str(), "\n".to_owned()),
            (vec!["cat"], input.as_str(), input.clone()),
            (vec!["cat"], "", "\n".to_owned()),
        ];
        let mut shell = local(SCRIPT);
        for (argv, stdin, wanted) in cases {
            let (printed, next) = shell.run(&argv, stdin.as_bytes()).await.unwrap();
            assert!(printed.stdout == wanted.as_bytes(), "{argv:?}");
            assert_eq!(printed.stderr, b"\n");
            shell = next;
        }
    }

    #[tokio::test]
    async fn a_signal_to_our_process_group_does_not_reach_the_shell() {
        let argv = ["cut", "-d", " ", "-f", "5", "/proc/self/stat"];
        let (printed, shell) = local(SCRIPT).run(&argv, b"").await.unwrap();
        let group = format!("{}\n", shell.ssh.id().unwrap());
        assert_eq!(printed.stdout, group.as_bytes());
    }

    #[tokio::test]
    async fn a_killed_command_or_shell_is_an_error() {
        let killed = local(SCRIPT).run(&["sh", "-c", "kill -9 $$"], b"").await;
        assert!(killed.is_err());
        let ended = local("echo expired >&2").run(&["true"], b"").await;
        let message = ended.err().unwrap().to_string();
        assert_eq!(message, "the connection ended: expired");
    }
}
