//! Packages that a component needs and the node lacks, from a local repository.

use std::time::Duration;

use windlass_adapters::ports::{NodeError, NodeWriter};

use super::bench::{Bench, OLD, fence, release, turn};

/// A package whose service would start at once if nothing prevented it.
const REPOSITORY: &str = r#"
mkdir -p /root/repo /root/pkg/DEBIAN /root/pkg/lib/systemd/system && cd /root
printf 'Package: demo-daemon\nVersion: 1\nArchitecture: all\nMaintainer: x <x@example.org>\nDescription: x\n' >pkg/DEBIAN/control
printf '[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n' >pkg/lib/systemd/system/demo-daemon.service
printf '#!/bin/sh\nsystemctl daemon-reload\nsystemctl enable demo-daemon\ninvoke-rc.d demo-daemon start || true\n' >pkg/DEBIAN/postinst
chmod 755 pkg/DEBIAN/postinst
dpkg-deb -b pkg repo/demo-daemon_1_all.deb >/dev/null
cd repo
{ dpkg-deb -f demo-daemon_1_all.deb; echo "Filename: ./demo-daemon_1_all.deb"
  echo "Size: $(stat -c %s demo-daemon_1_all.deb)"; echo "SHA256: $(sha256sum demo-daemon_1_all.deb | cut -d' ' -f1)"; } >Packages
rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*
echo 'deb [trusted=yes] file:/root/repo ./' >/etc/apt/sources.list
echo kept >/usr/sbin/policy-rc.d
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn missing_packages_are_installed_and_nothing_starts_before_its_configuration() {
    let bench = Bench::boot();
    bench.sh(REPOSITORY);
    let one = release(&[(OLD, "old\n")]);
    let mut first = turn(None, &one);
    first.packages = vec!["demo-daemon".into(), "coreutils".into()];
    for token in ["1-a", "1-b"] {
        bench
            .nodes
            .stage(&fence(1), token, &one, &first)
            .await
            .unwrap();
    }
    assert_eq!(
        bench.sh("dpkg-query -W -f '${Status}' demo-daemon"),
        "install ok installed"
    );
    assert_eq!(
        bench.sh("systemctl is-active demo-daemon || true"),
        "inactive"
    );
    assert_eq!(bench.read("/usr/sbin/policy-rc.d"), "kept\n");

    // It does not start at the next boot either, unless a release that needs it is in force.
    let enabled = || bench.sh("systemctl is-enabled demo-daemon || true");
    assert_eq!(enabled(), "disabled");
    for token in ["1-b", "1-c"] {
        bench.roll(token, &first, &one).await;
        assert_eq!(enabled(), "enabled");
        bench.rollback(token).await.unwrap();
        assert_eq!(enabled(), "disabled");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn a_package_that_cannot_be_had_is_an_error_with_apts_words() {
    let bench = Bench::boot();
    bench.sh(REPOSITORY);
    let one = release(&[(OLD, "old\n")]);
    let mut first = turn(None, &one);
    first.packages = vec!["no-such-thing".into()];
    let error = bench.nodes.stage(&fence(1), "1-a", &one, &first).await;
    let Err(NodeError::Failed { why, .. }) = error else {
        panic!("{error:?}");
    };
    assert!(
        why.contains("Unable to locate package no-such-thing"),
        "{why}"
    );
    assert_eq!(bench.read("/usr/sbin/policy-rc.d"), "kept\n");
    assert!(!bench.exists("/etc/demo"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn a_busy_apt_is_waited_for_and_a_broken_source_matters_only_if_a_package_is_missing() {
    let bench = Bench::boot();
    bench.sh(REPOSITORY);
    bench.sh("echo 'deb [trusted=yes] file:/absent ./' >>/etc/apt/sources.list");
    bench.sh(include_str!("../../lab/busy-apt.sh"));
    let one = release(&[(OLD, "old\n")]);
    let mut first = turn(None, &one);
    first.packages = vec!["demo-daemon".into()];
    bench
        .nodes
        .stage(&fence(1), "1-a", &one, &first)
        .await
        .unwrap();
    assert!(bench.exists("/lib/systemd/system/demo-daemon.service"));
    first.packages = vec!["no-such-thing".into()];
    let error = bench.nodes.stage(&fence(1), "1-b", &one, &first).await;
    let error = error.unwrap_err().to_string();
    assert!(error.contains("Failed to fetch file:/absent"), "{error}");
}

/// The first time, the package's script hangs after it has enabled the service.
fn hanging_repository() -> String {
    let hang = "if mkdir /root/hangs; then sleep 1000; fi\\n";
    let start = "echo $NEEDRESTART_SUSPEND >/root/suspended\\ninvoke-rc.d";
    REPOSITORY
        .replace("invoke-rc.d", &format!("{hang}{start}"))
        .replace("echo kept >", "printf '#!/bin/sh\\n' | install /dev/stdin ")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn an_installation_that_a_power_cut_interrupted_is_finished_with_services_held() {
    let bench = Bench::boot();
    bench.sh(&hanging_repository());
    let one = release(&[(OLD, "old\n")]);
    let mut first = turn(None, &one);
    bench.roll("1-a", &first, &one).await;
    first.packages = vec!["demo-daemon".into()];
    let fence = fence(1);
    tokio::select! {
        staged = bench.nodes.stage(&fence, "1-b", &one, &first) => panic!("{staged:?}"),
        () = async {
            while !bench.exists("/root/hangs") {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        } => bench.cut_power(),
    }
    let worker = bench.other_worker();
    worker.stage(&fence, "1-b", &one, &first).await.unwrap();
    let status = bench.sh("dpkg-query -W -f '${Status}' demo-daemon");
    assert_eq!(status, "install ok installed");
    let unit = bench.sh("systemctl is-active demo-daemon; systemctl is-enabled demo-daemon; true");
    assert_eq!(unit, "inactive\ndisabled");
    assert_eq!(bench.read("/usr/sbin/policy-rc.d"), "#!/bin/sh\n");
    assert_eq!(bench.read("/root/suspended"), "1\n");
    assert!(!bench.exists("/var/lib/windlass/installing"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn an_installation_that_somebody_else_left_half_done_is_left_to_them() {
    let bench = Bench::boot();
    bench.sh(REPOSITORY);
    bench.sh("touch /var/lib/dpkg/updates/0000");
    let one = release(&[(OLD, "old\n")]);
    let mut first = turn(None, &one);
    first.packages = vec!["demo-daemon".into()];
    for token in ["1-a", "1-b"] {
        let error = bench.nodes.stage(&fence(1), token, &one, &first).await;
        let error = error.unwrap_err().to_string();
        assert!(error.contains("dpkg was interrupted"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn of_alternatives_the_first_with_a_candidate_is_installed() {
    let bench = Bench::boot();
    bench.sh(REPOSITORY);
    let one = release(&[(OLD, "old\n")]);
    let mut first = turn(None, &one);
    // That the last one is installed already must not count.
    first.packages = vec!["no-such-thing | demo-daemon | coreutils".into()];
    let stage = async |token| bench.nodes.stage(&fence(1), token, &one, &first).await;
    stage("1-a").await.unwrap();
    let status = bench.sh("dpkg-query -W -f '${Status}' demo-daemon");
    assert_eq!(status, "install ok installed");

    bench.sh("for name in apt-cache apt-get; do printf '#!/bin/sh\\ntouch /root/asked\\n' | install /dev/stdin /usr/local/bin/$name; done");
    stage("1-b").await.unwrap();
    assert!(!bench.exists("/root/asked"));
}
