//! Whatever sites and forwards are accepted, the real programs accept what is rendered from them.

use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use windlass_adapters::check::CheckCache;

use crate::definitions::fixture::{Repository, WILDCARD, lines};

/// For each key its forms; an empty text leaves it out.
type Keys = &'static [&'static [&'static str]];

const EVERY_SITE: Keys = &[
    &[
        "hosts: [N.example.org]",
        "hosts: [N.example.org, N-2.example.org]",
        "hosts: [www.example.org]",
        "hosts: ['*.N.example.org']",
        "hosts: ['*.app.example.org', N.app.example.org]",
    ],
    &[
        "",
        "",
        "path: /N",
        "path: [/N/, /N/b/*, '/.a+b/@N=:~']",
        "path: /N\nstrip_path: true",
        "path: [/N.x, /N+]\nstrip_path: true",
    ],
    &[
        "",
        "",
        "redirect_from: to-N.example.org",
        "redirect_from: ['*.to-N.example.org', to-N.example.org]",
    ],
    &[
        "",
        "tls: false",
        "tls: { certificate: wildcard }",
        "tls: { certificate: wildcard }\nauth: { users: users_N }",
    ],
    &[
        "",
        "",
        "allow: public",
        "allow: ['::1', 10.0.0.5/8, public6, 0.0.0.0/0]",
    ],
    &[
        "",
        "",
        "vars: { haproxy: { backend: [retries 2], server: maxconn 5, redirect_code: 308 } }",
        "vars: { haproxy: { frontend: 'http-request deny if { path /N }' } }",
    ],
];
const APPLICATION: Keys = &[
    &[
        "on: { role: web }",
        "on: { nodes: [vps2] }",
        "on: { nodes: [homelab, vps1] }",
        "on: { address: 10.8.0.20 }",
        "on: { address: ['2001:db8:9::9', N.example.net] }",
    ],
    &["port: 8081", "port: 9000", "port: 65535"],
    &["", "scheme: https", "scheme: h2c"],
    &[
        "",
        "health: { path: '/up?a=b%20c' }",
        "health: { status: [200, 302] }",
    ],
    &["", "timeout: 1s", "timeout: 24 days"],
    &["", "backend: balance", "backend: sticky"],
    &["", "redirect: false", "maintenance: { text: Soon. }"],
];
const REDIRECT: Keys = &[&[
    "redirect: https://example.net",
    "redirect: http://example.net:81/",
    "redirect: https://example.net?a=%20&b=[c]#d",
]];
const FORWARD: Keys = &[
    &[
        "listen: 1N",
        "listen: 1N0-1N5",
        "listen: ['2N0-2N1/tcp', 3N]",
    ],
    &["on: { role: edge }", "on: { nodes: [vps2] }"],
    &[
        "to: { address: 10.8.0.20 }",
        "to: { address: '2001:db8:9::9' }",
        "to: { address: '2001:db8:9::9', port: 1 }",
        "to: { address: home.example.net, proxy_protocol: v1 }",
        "to: { node: homelab, network: public, port: 22, proxy_protocol: v2 }",
    ],
    &["", "allow: [public, '::/0']"],
    &[
        "",
        "vars: { haproxy: { backend: timeout server 5s, server: maxconn 5 } }",
    ],
];

fn file(keys: &[Keys]) -> impl Strategy<Value = String> + use<> {
    let keys: Vec<_> = keys.concat().into_iter().map(select).collect();
    keys.prop_map(|lines| lines.join("\n") + "\n")
}

#[tokio::test]
async fn what_is_accepted_passes_the_real_programs() {
    let seeded = TestRng::deterministic_rng(RngAlgorithm::ChaCha);
    let mut runner = TestRunner::new_with_rng(Config::default(), seeded);
    let site =
        prop_oneof![4 => file(&[EVERY_SITE, APPLICATION]), 1 => file(&[EVERY_SITE, REDIRECT])];
    let forward = file(&[FORWARD]);
    let (cache, mut accepted) = (CheckCache::default(), 0);
    for _ in 0..6 {
        let mut repository = Repository::starter().with(&[WILDCARD]);
        for number in 100..124 {
            let (path, text) = match number % 4 {
                0 => (
                    format!("forwards/f{number}.yaml"),
                    forward
                        .new_tree(&mut runner)
                        .unwrap()
                        .current()
                        .replace('N', &number.to_string()),
                ),
                _ => (
                    format!("sites/s{number}.yaml"),
                    site.new_tree(&mut runner)
                        .unwrap()
                        .current()
                        .replace('N', &format!("s{number}")),
                ),
            };
            let with = repository.clone().with(&[(&path, &text)]);
            if windlass_model::model::load(&with.snapshot).model.is_some() {
                (repository, accepted) = (with, accepted + 1);
            }
        }
        let findings = repository.check(&cache).await;
        assert!(!findings.has_errors(), "{}{findings:#?}", lines(&findings));
    }
    assert!(accepted >= 72, "only {accepted} of 144 files were valid");
}
