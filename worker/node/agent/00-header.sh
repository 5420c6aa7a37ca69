#!/bin/sh
# The agent: what Windlass runs on this machine, as root, over SSH. Read it before you trust it.
#
# The worker joins worker/node/agent/*.sh, copies that to /var/lib/windlass/agent-<sha256 of its text> and calls
#
#     sh /var/lib/windlass/agent-… VERB [--fence N --holder WHO --cluster NAME [--was OLD-NAME]] [ARGUMENTS]
#
# What it does: it takes in a set of files (a "release"), tries them out without touching anything, puts
# them in place, runs the commands that make services notice, and puts everything back as it was unless the
# worker comes back over a new connection and confirms. It opens no port and leaves no process behind.
#
#   status / glance         says what is here, with or without reading every file; changes nothing
#   inspect                 says which files of others lie where those of a list would go, and runs questions that came
#                           with it; changes nothing
#   claim                   notes the fence, so that everyone with a smaller one is refused from now on; says who
#                           held it before, and what is here
#   stage TOKEN             takes a tar.gz from stdin, verifies every file, installs missing packages, fetches
#                           the files that name a URL and verifies them too
#   check TOKEN             runs the checks in private mount, network and process namespaces in which the
#                           new files are at their final paths; the machine itself does not notice
#   drain / undrain TOKEN   runs the commands that take this machine out of service and back in
#   activate TOKEN SECONDS  keeps copies, arms the rollback timer, renames the new files into place, runs
#                           the forward steps; a step that fails makes everything go back at once
#   extend TOKEN SECONDS    gives the rollback timer SECONDS more
#   confirm TOKEN           keeps the new release and disarms the rollback timer
#   rollback TOKEN REASON   puts back what was there before; may be repeated
#   run SECONDS             runs the shell text on stdin (a probe) and says how it ended
#   state NAME UNIT…        runs the shell text on stdin, and says what this machine is in the system NAME
#   note NAME DIGEST        stores what the machines remember of that system, if the stored note has this digest
#   job                     takes a tar.gz from stdin: one step of a member between rolls, such as joining
#   task-put ID             takes a tar.gz from stdin: a task of the confirmed release, with its arguments
#   task ID                 runs it. Input and output are the task's, so this answer alone has no last line
#   task-end ID             stops it if it still runs; else says its exit status
#   logs UNIT LINES         the last lines of a unit's journal since the turn began, without those about requests
#   listening               the TCP ports on which something listens, without who listens; changes nothing
#   read                    the stored files whose paths come on stdin, without secret ones
#   read-secret             the secret ones alone: a worker that lost its disk takes certificates back with it
#   forget                  removes what Windlass keeps here, but none of the files it manages
#   deadman TOKEN UNIT      called by the rollback timer: goes back
#   recover                 goes back from what was interrupted, or is stuck; for a person
#   boot-files, boot-steps  the same at boot, in two parts: the files before any service starts, the steps afterwards
#
# Every answer is lines of "key TAB value"; its last line is "end TAB ok|refused|failed|fenced|busy TAB words".
#   ok       done, or done already            refused  nothing was changed, and why
#   failed   it did not work; "phase" tells whether everything went back (rolled-back) or not (stuck)
#   fenced   a newer roll is at work here     busy     another call is at work here
# What programs print passes through `scrub`, which puts <secret> in the place of the releases' secrets.
# Only the output of a task that its component declares `verbatim` or `terminal` passes unchanged.
#
# What it keeps, in /var/lib/windlass (readable by root only):
#   releases/DIGEST/        manifest, files/, release.json; secrets: what `scrub` replaces; fence: of the turn that
#                           confirmed it                        current, previous   links into releases/
#   attempts/TOKEN/         turn (what to do), script/, log, phase, reason, armed (the timer's unit);
#                           deadline: that unit, and the uptime until which it waits, in hundredths of a second
#                           cause: why going back began; a reason that begins with "cancelled: " blames no release
#                           failed-at: when the activation failed
#                           changed: the paths that change, for the steps, as $WINDLASS_CHANGED
#                           keep.tar: the files as they were. By hand: tar -C / -xpf keep.tar
#                           units, links: which units ran, and all links that enable or mask units, as they were;
#                           relinked: the links that the forward steps changed; links.back: all before going back
#                           kernel, ipv6: the kernel's settings, and IPv6 addresses and routes, as they were
#                           came: the connection that activated; met: the worker came back over another one
#                           reserve: space for going back on a disk that has become full meanwhile
#   attempt                 the latest token                    confirmed  the token of the last one confirmed
#   fence                   highest number seen, and its holder: smaller numbers are refused
#   serials/PATH            the SOA serial of a zone file, digest of its text without and with it
#   fetched/DIGEST          downloads that a release here has
#   components/NAME/        note; due-apply, due-once: what a turn left for later; awaited-gates: which sites judge
#                           that; log: of the last job
#   tasks/COMPONENT.TASK/   of a task with a timer: last (time, exit status, last line), success, installed
#   rolling/                of tasks that run node by node, such as upgrades: see rolling-task.sh in the sources
#   adopted/PATH            files that were not ours and were replaced on request
#   dirs                    directories that this agent made, to be removed when they are empty
#   held                    links by which installed packages enable their units: not before a release is activated
#   installing              packages are being installed, or that was interrupted
#   cluster, lock, journal
#   rolled-back                 releases that went back here    failed   the whole rolls, as the turn names them
# Outside of it: windlass-recover-files.service, windlass-recover.service, /run/windlass*, and in each directory for a
# moment `.windlass-new/`.
#
# How a power cut or kill -9 is survived: `phase` is written to disk before what it names is begun:
#   staged: nothing has changed · activating, activated: goes back unless confirmed · confirmed
#   rolling-back: goes on going back · rolled-back · stuck: going back failed; see `log`, mend, `rollback`
#
# Starting programs is most of what a call costs, so the shell's own tests come first wherever there may be nothing to do.
# But `read` takes one byte at a time, so long texts are left to programs.
#
# Needs: sh, coreutils, findutils, grep, sed, awk, tar, gzip, util-linux, perl-base, systemd; apt and dpkg for packages;
# curl and unzip for files with a URL.

# shellcheck disable=SC2015,SC2016,SC2094 # every `a && b || c` here means just that
# shellcheck disable=SC3013 # dash has `-ef`
set -u
umask 077
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive
# After apt, needrestart would restart services that are no part of the turn.
export NEEDRESTART_SUSPEND=1
# A lost connection must not stop a change half way.
trap '' HUP PIPE

root=${WINDLASS_ROOT:-/var/lib/windlass}
self=$0
tab='	'
newline='
'
unit_dir=/etc/systemd/system
in_use=/run/windlass-in-use
policy=/usr/sbin/policy-rc.d
beside='s,\([^/]*\)$,.windlass-new/\1,S'
whole='--numeric-owner --acls --xattrs --xattrs-include=*'
fence='' holder='' cluster='' was='' token='' at='' phase=none base=- target=- combination='' failed='' spared=''
log_mark=0 quoted='' will_retry='' invitation='' script='' code=0 failed_script='' failed_code='' waits=''
scratch='' stamp='' stamp_ends=0
unset WINDLASS_ROLLBACK
progress_file=/run/windlass-progress
