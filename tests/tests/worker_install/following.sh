#!/bin/bash
# Runs in the owner's checkout, with the program and its options as arguments. It goes on after a failed step.
set -u
program=("$@") failed=0 said=$PWD/../said
export GIT_{AUTHOR,COMMITTER}_NAME=You GIT_{AUTHOR,COMMITTER}_EMAIL=you@example.org

windlass() { timeout 240 "${program[@]}" "$@"; }
push() { timeout 240 git push "$@"; }
vps1() { ssh -n -F none -i "$KEY" -o "UserKnownHostsFile=$KNOWN_HOSTS" "root@$VPS1" -- "$@"; }
commit() { git add --all && git commit --quiet --allow-empty --message "$1"; }
fail() { echo "FAILED: $*" && failed=1; }
says() { for words; do grep -qF -- "$words" "$said" || fail "missing: $words"; done; }
omits() { ! grep -qF -- "$1" "$said" || fail "printed: $1"; }

# ends STATUS COMMAND...
ends() {
    "${@:2}" >"$said" 2>&1
    local status=$?
    printf '$ %s    # until %s s\n%s\n' "${*:2}" $SECONDS "$(cat "$said")"
    [ $status = "$1" ] || fail "exit status $status"
}

appears() {
    for _ in $(seq 240); do
        if grep -qsF -- "$1" "$2"; then return; fi
        sleep 0.5
    done
    fail "never printed: $1"
}

# release NAME: its action reports a secret, runs while /run/slow exists, and ends with the number in /run/status.
release() {
    mkdir -p components/app
    cat >components/app/component.yaml <<YAML
name: app
on: { nodes: [vps1] }
files: [{ path: /etc/app, content: $1 }]
apply:
  - label: migrate
    once: first
    timeout: 10m
    run: |
      [ -z "\${WINDLASS_ROLLBACK:-}" ] || exit 0
      echo "migrating to $1 with \$(cat /etc/note)" >>"\$WINDLASS_PROGRESS"
      while [ -e /run/slow ]; do sleep 0.2; done
      [ -e /run/status ] || exit 0
      echo "no image $1"
      exit "\$(cat /run/status)"
YAML
    commit "Release $1"
}

first_push() {
    ends 0 push -o no-wait
    omits 'Rolled out'
    windlass status 2>&1 | tee "$said"
    omits 'error:'
    omits 'windlass roll'
    ends 0 windlass status --wait
    says 'Rolled out'
    commit 'Change nothing'
    ends 0 push
    says 'Nothing to do'
    ends 0 windlass status --wait HEAD~
    says 'newer commit contains'
}

interrupted_push() {
    vps1 touch /run/slow
    release one
    timeout 240 git push >../pushed 2>&1 &
    appears 'vps1  migrating to one with first <secret>' ../pushed
    kill -INT $! && wait $!
    ends 0 cat ../pushed
    omits "$SECRET"
    ends 0 windlass status
    says 'migrating to one'
    windlass status --wait >../waited 2>&1 &
    appears 'migrating to one' ../waited
    vps1 'systemctl kill --signal=KILL windlass; rm /run/slow'
    ends 0 wait $!
    ends 0 cat ../waited
    says 'Rolled out'
}

failures() {
    vps1 'echo 1 >/run/status'
    release two
    ends 0 push
    says 'Rolled back' 'no image two'
    ends 1 windlass status --wait
    echo 'rolse: []' >>nodes/vps2.yaml && commit 'Mistype a key'
    ends 0 push
    says 'was not rolled out' "nodes/vps2.yaml:$(wc -l <nodes/vps2.yaml):"
    for option in --quiet --full --wait; do
        ends 1 windlass status $option
        says 'was not rolled out'
        omits 'windlass retry'
    done
    git revert --no-edit HEAD
    ends 0 push
    says 'windlass retry'
    vps1 rm /run/status
    ends 0 windlass retry demo
    ends 0 windlass status --wait
    ends 1 windlass status --wait HEAD~
}

missing_image() {
    vps1 'echo 75 >/run/status'
    release three
    ends 0 push
    says 'no image three'
    vps1 'touch /run/slow; timeout 120 sh -c "until grep -qx activating /var/lib/windlass/attempts/*/phase; do sleep 0.5; done"'
    for option in --quiet --full; do
        ends 1 windlass status $option
        says 'no image three'
    done
    vps1 rm /run/status /run/slow
    ends 0 windlass status --wait
}

with_worker() {
    first_push
    interrupted_push
    failures
    missing_image
}

# As the manual's page on recovery says.
without_vps1() {
    sed -i 's/"first /"moved /' components/note/component.yaml && commit 'Say moved'
    ends 128 push
    says 'windlass help recovery'
    sed -i -E '/^roles:/ s/(, )?windlass-worker//' nodes/vps1.yaml && commit 'Move the worker'
    windlass worker install --yes --no-acme vps2
    ends 0 push
    says 'vps2  runs' 'vps1 is behind'
}

case $PART in with_worker) with_worker ;; *) without_vps1 ;; esac
[ $failed = 0 ]
