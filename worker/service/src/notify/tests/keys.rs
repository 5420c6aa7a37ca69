use crate::notify::keys::{NeededSecret, TargetUrl};
use crate::notify::targets::{KINDS, TargetConfig, keys_of};

/// The keys that this kind accepts, according to its schema.
fn accepted_keys(kind: &str) -> Vec<String> {
    let schema = serde_json::to_value(schemars::schema_for!(TargetConfig)).unwrap();
    let reference = schema["properties"][kind]["anyOf"][0]["$ref"].as_str();
    let own = schema.pointer(reference.unwrap().trim_start_matches('#'));
    let properties = own.unwrap()["properties"].as_object().unwrap();
    properties.keys().cloned().collect()
}

#[test]
fn every_kind_declares_the_secrets_that_its_schema_has() {
    for kind in KINDS {
        let (declared, accepted) = (keys_of(kind).unwrap(), accepted_keys(kind));
        let has = |key: &str| accepted.iter().any(|own| own == key);
        let has_file = |key: &str| has(&format!("{key}_file"));
        let in_files = accepted.iter().filter_map(|key| key.strip_suffix("_file"));
        for key in in_files.filter(|key| !has(key)) {
            assert!(declared.secrets.contains(&key), "{kind}: {key}");
        }
        assert!(declared.secrets.iter().copied().all(has_file), "{kind}");
        let can_be_given = match declared.needed {
            NeededSecret::Nothing => true,
            NeededSecret::Key(key) => has_file(key),
            NeededSecret::Login { user, password } => has(user) && has_file(password),
        };
        assert!(can_be_given, "{kind}");
        let url_fits = match declared.url {
            TargetUrl::Absent => !has("url") && !has_file("url"),
            TargetUrl::Server | TargetUrl::ServerOr(_) => has("url") && !has_file("url"),
            TargetUrl::Endpoint => has_file("url"),
        };
        assert!(url_fits, "{kind}");
    }
}
