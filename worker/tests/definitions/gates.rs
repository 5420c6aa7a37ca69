//! What the gates of sites ask, and which answers they take.

use windlass_model::gate::{HttpProbe, Probe};

use crate::definitions::fixture::{Repository, WILDCARD};

/// The probes of vps1 for `sites/x.yaml`, without those of the starter's site.
fn probes(repository: Repository, site: &str) -> Vec<(HttpProbe, u32)> {
    let bundle = repository
        .with(&[WILDCARD, ("sites/x.yaml", site)])
        .bundle();
    let gates = bundle.releases["vps1"].meta.gates.iter();
    let all = gates.filter_map(|gate| match &gate.probe {
        Probe::Http(http) => Some((http.clone(), gate.hold)),
        _ => None,
    });
    let starters = ["http://www.example.org/", "http://example.org/"];
    all.filter(|(http, _)| !starters.contains(&http.url.as_str()))
        .collect()
}

/// URL, the statuses that hold, and for how long.
fn described(repository: Repository, site: &str) -> String {
    let lines = probes(repository, site).into_iter().map(|(probe, hold)| {
        let holds = |status: &u16| {
            let to = Some("https://x.example.org/");
            probe.is_wanted(*status, to) || probe.is_tolerated(*status, to)
        };
        let held: Vec<u16> = [200, 302, 401, 403, 404, 500, 503]
            .into_iter()
            .filter(holds)
            .collect();
        format!("{} {held:?} {hold}", probe.url)
    });
    lines.collect::<Vec<String>>().join(", ")
}

#[test]
fn each_site_is_asked_for_what_a_visitor_may_get() {
    let (x, www) = (
        "hosts: [x.example.org]",
        "hosts: [www.example.org]\npath: /api",
    );
    let tls = "tls: { certificate: wildcard }";
    let any = "[200, 302, 401, 403, 404] 0";
    for (keys, wanted) in [
        (x.to_owned(), "http://x.example.org/ [200] 0".to_owned()),
        (www.to_owned(), format!("http://www.example.org/api {any}")),
        (
            format!("{www}\nhealth: {{ path: /api/up }}"),
            "http://www.example.org/api/up [200] 0".to_owned(),
        ),
        (
            format!("{www}\nhealth: {{ path: /up }}"),
            format!("http://www.example.org/api {any}"),
        ),
        (
            format!("{www}\nstrip_path: true\nhealth: {{ path: /up }}"),
            "http://www.example.org/api/up [200] 0".to_owned(),
        ),
        (
            format!("{x}\nallow: public"),
            "http://x.example.org/ [200, 403] 5".to_owned(),
        ),
        (
            format!("{x}\n{tls}\nauth: {{ users: a }}"),
            "https://x.example.org/ [401] 5".to_owned(),
        ),
        (
            format!("{x}\n{tls}\nredirect_from: y.example.org"),
            "https://x.example.org/ [200] 0, https://y.example.org/ [302] 0".to_owned(),
        ),
        (
            "hosts: [\"*.app.example.org\"]".to_owned(),
            format!("http://windlass-check.app.example.org/ {any}"),
        ),
    ] {
        let site = format!("{keys}\non: {{ role: web }}\nport: 8090\n");
        assert_eq!(described(Repository::starter(), &site), wanted, "{keys}");
    }
    let nas = format!("{x}\non: {{ address: 10.8.0.20 }}\nport: 5000\n");
    assert_eq!(
        described(Repository::starter(), &nas),
        "http://x.example.org/ [200, 503] 0"
    );
    let elsewhere = format!("{x}\nredirect: https://example.net\n");
    assert_eq!(
        described(Repository::starter(), &elsewhere),
        "http://x.example.org/ [] 0"
    );
    let (probe, _) = &probes(Repository::starter(), &elsewhere)[0];
    assert!(probe.is_wanted(301, Some("https://example.net/")));
}

#[test]
fn until_its_certificate_is_there_a_site_may_insist_on_https_and_asks_for_no_password() {
    let site =
        "hosts: [x.example.org]\non: { role: web }\nport: 8090\ntls: { certificate: wildcard }\n";
    let waiting = || Repository::starter().waiting_for("wildcard");
    assert_eq!(
        described(waiting(), site),
        "http://x.example.org/ [200, 302] 0"
    );
    let guarded = described(waiting(), &format!("{site}auth: {{ users: a }}\n"));
    assert_eq!(guarded, "http://x.example.org/ [403] 5");
}
