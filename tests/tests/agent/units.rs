//! Units after going back: in their old state, whatever the release did to them, and with the old
//! configuration.

use windlass_adapters::ports::{NodeError, NodeWriter};
use windlass_engine::observed::TurnRecordPhase;
use windlass_engine::plan::Turn;
use windlass_model::release::Release;

use super::bench::{Bench, OLD, command, fence, path, release, turn};

/// Services that keep the configuration that they read, in every state that an owner may have left
/// them in.
const OWNED: &str = r#"
cd /etc/systemd/system
service='[Service]\nExecStartPre=/bin/cp /etc/demo/old.conf /run/read-%s\nExecStart=/bin/sleep 1000\n[Install]\nWantedBy=multi-user.target\n'
mkdir -p /etc/demo /opt/made && echo mine >/etc/demo/old.conf
for name in web plain off stopped; do printf "$service" "$name" >$name.service; done
printf "$service" many >many@.service
printf "$service" linked >/opt/made/linked.service
printf '[Service]\nType=oneshot\nExecStart=/bin/true\n' >job.service
printf '[Timer]\nOnCalendar=yearly\n[Install]\nWantedBy=timers.target\n' >job.timer
printf '[Socket]\nListenStream=127.0.0.1:9999\n[Install]\nWantedBy=sockets.target\n' >web.socket
systemctl daemon-reload
systemctl --quiet mask masked.service
systemctl --quiet enable --now job.timer web.socket /opt/made/linked.service
systemctl --quiet enable stopped
systemctl start web plain many@1
"#;

const STATE: &str = r#"
for unit in web.socket web.service job.timer job.service linked.service many@1.service plain.service off.service \
    stopped.service masked.service new.service; do
    active=$(systemctl is-active $unit)
    name=${unit%.service}; name=${name%@1}
    [ $active = active ] && [ -e /run/read-$name ] && read=$(cat /run/read-$name) || read=-
    echo "$unit $active $(systemctl is-enabled $unit 2>/dev/null) $read"
done
find /etc/systemd/system -type l ! -name 'windlass-recover*' -printf '%p %l\n' | sort
"#;

const USED: &str = "many@1 web.socket web job.timer plain linked off stopped new";

fn settled(bench: &Bench) -> String {
    bench.sh("systemctl is-system-running --wait >/dev/null || true");
    bench.sh(STATE)
}

/// The first release of a component that adopts all of them, and brings a service of its own.
fn taking_over(forward: &str) -> (Release, Turn) {
    let service = "[Service]\nExecStart=/bin/sleep 1000\n[Install]\nWantedBy=multi-user.target\n";
    let unit = "/etc/systemd/system/new.service";
    let mut one = release(&[(OLD, "ours\n"), (unit, service)]);
    let remove = command(&format!("systemctl --quiet disable --now {USED} || true"));
    one.meta.components[0].remove = vec![remove.clone()];
    let mut first = turn(None, &one);
    first.adopt = vec![path(OLD)];
    first.forward = vec![
        command(&format!(
            "systemctl daemon-reload; systemctl --quiet enable {USED}; systemctl stop web.socket web; systemctl restart {USED}"
        )),
        command("systemctl --quiet disable --now linked stopped"),
        command(forward),
    ];
    first.backward = vec![remove];
    (one, first)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn going_back_from_a_first_release_leaves_every_unit_as_it_was() {
    let bench = Bench::boot();
    bench.sh(OWNED);
    let before = settled(&bench);
    assert!(
        before.contains("plain.service active disabled mine"),
        "{before}"
    );

    let (one, failing) = taking_over("exit 3");
    bench
        .nodes
        .stage(&fence(1), "1-a", &one, &failing)
        .await
        .unwrap();
    let failed = bench.activate("1-a", 60).await;
    assert!(
        matches!(failed, Err(NodeError::Failed { .. })),
        "{failed:?}"
    );
    assert_eq!(settled(&bench), before, "after a failed step");

    let (one, first) = taking_over("true");
    bench.roll("1-b", &first, &one).await;
    assert_ne!(bench.sh(STATE), before);
    bench.rollback("1-b").await.unwrap();
    bench.rollback("1-b").await.unwrap();
    assert_eq!(settled(&bench), before, "after a confirmed release");

    bench
        .nodes
        .stage(&fence(1), "1-c", &one, &first)
        .await
        .unwrap();
    bench.activate("1-c", 600).await.unwrap();
    bench.node().kill().unwrap();
    bench.node().start().unwrap();
    bench.wait_rolled_back().await;
    assert_eq!(settled(&bench), before, "after a power cut");
}

/// Going back runs the old release's commands, which would start and enable the services, and fail
/// for a masked one.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn what_an_owner_has_turned_off_stays_off_when_a_later_release_goes_back() {
    let bench = Bench::boot();
    bench.sh(OWNED);
    let reload = |unit: &str| {
        command(&format!(
            "systemctl --quiet enable {unit}; systemctl restart {unit}"
        ))
    };
    let all = || vec![reload("web"), reload("off"), reload("masked")];
    let one = release(&[(OLD, "mine\n")]);
    bench.roll("1-a", &turn(None, &one), &one).await;
    let before = settled(&bench);

    let two = release(&[(OLD, "ours\n")]);
    let mut second = turn(Some(&one), &two);
    (second.forward, second.backward) = (all(), all());
    bench
        .nodes
        .stage(&fence(1), "1-b", &two, &second)
        .await
        .unwrap();
    let failed = bench.activate("1-b", 60).await;
    assert!(
        matches!(failed, Err(NodeError::Failed { .. })),
        "{failed:?}"
    );
    assert_eq!(bench.phase().await, TurnRecordPhase::RolledBack);
    // `web` ran, so the command restarted and enabled it: going back corrects that too.
    assert_eq!(settled(&bench), before, "the component stays");

    let mut none = release(&[]);
    none.meta.components.clear();
    let mut last = turn(Some(&one), &none);
    last.forward = vec![command("systemctl --quiet disable --now web off masked")];
    last.backward = all();
    bench.roll("1-c", &last, &none).await;
    assert!(bench.sh(STATE).contains("web.service inactive"));
    bench.rollback("1-c").await.unwrap();
    assert_eq!(settled(&bench), before, "the component leaves");
}

/// An older version of the agent adopted the units, noted nothing about them, and stopped half way.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn a_turn_without_notes_about_units_goes_back_by_its_steps() {
    let bench = Bench::boot();
    let one = release(&[(OLD, "old\n")]);
    let mut first = turn(None, &one);
    first.backward = vec![command("touch /root/removed")];
    bench
        .nodes
        .stage(&fence(1), "1-a", &one, &first)
        .await
        .unwrap();
    bench.activate("1-a", 60).await.unwrap();
    bench
        .sh("cd /var/lib/windlass/attempts/1-a && rm units links relinked && sed -i '/^un/d' turn");
    bench.rollback("1-a").await.unwrap();
    assert!(bench.exists("/root/removed"));
    assert!(!bench.exists(OLD));
}
