//! Extensions of releases and plans, as they are stored and read by several versions.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;
use windlass_model::gate::Sources;
use windlass_model::ids::Digest;
use windlass_model::release::Release;
use windlass_model::stored::{Extensible as _, Extension, KnownExtension, NotUnderstood};

use crate::plan::Plan;
use crate::plan::fixtures::{PlanFixture, bundle, component, release, state};

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Pause<const VERSION: u32, const REQUIRED: bool>(u32);

impl<const VERSION: u32, const REQUIRED: bool> Extension for Pause<VERSION, REQUIRED> {
    const NAME: &'static str = "pause";
    const VERSION: u32 = VERSION;
    const REQUIRED: bool = REQUIRED;
}

const READER: &[KnownExtension] = &[KnownExtension::of::<Pause<2, true>>()];

fn plain() -> Release {
    let files = [("/etc/app", "app", "text")];
    release("a", "c", &files, vec![component("app", &[])], Vec::new())
}

fn with(extension: &impl Extension) -> Release {
    let mut release = plain();
    release.meta.set_extension(extension).unwrap();
    release
}

fn plan(held: &Release, target: Release) -> Plan {
    PlanFixture::new(bundle("c", vec![target]), vec![("a", state(Some(held)))]).plan()
}

fn read_again<T: Serialize + DeserializeOwned>(value: &T) -> T {
    serde_json::from_str(&serde_json::to_string(value).unwrap()).unwrap()
}

#[test]
fn the_stored_form_stays() {
    let stored = json!(with(&Pause::<1, true>(5)).meta);
    let key = "\0extension {\"name\":\"pause\",\"version\":1,\"required\":true,\"data\":5}";
    assert_eq!(
        stored["sources"][key],
        "this needs a newer version of Windlass"
    );
    let plain = plain().meta;
    assert_eq!(json!(plain)["sources"], json!(plain.sources));
}

#[test]
fn a_reader_takes_earlier_versions_and_refuses_later_ones() {
    let earlier = read_again(&with(&Pause::<1, true>(5)).meta);
    assert_eq!(earlier.understood_by(READER), Ok(()));
    assert_eq!(earlier.extension(), Ok(Some(Pause::<2, true>(5))));
    assert!(matches!(
        earlier.understood(),
        Err(NotUnderstood::Unknown { .. })
    ));

    let later = read_again(&with(&Pause::<3, true>(5)).meta);
    let error = later.understood_by(READER).unwrap_err();
    assert!(matches!(error, NotUnderstood::Newer { version: 3, .. }));
    assert_eq!(later.extension::<Pause<2, true>>(), Err(error));

    let optional = read_again(&with(&Pause::<3, false>(5)).meta);
    assert_eq!(optional.understood_by(READER), Ok(()));
    assert_eq!(optional.extension::<Pause<2, false>>(), Ok(None));
}

#[test]
fn what_cannot_be_read_is_refused_and_kept() {
    let wrong_data = r#"{"name":"pause","version":1,"required":true,"data":"long"}"#;
    for entry in [wrong_data, r#"{"name":"pause","ver"#, ""] {
        let mut meta = plain().meta;
        meta.sources
            .insert(format!("\0extension {entry}"), Digest::of(b""));
        assert_eq!(read_again(&meta), meta);
        let error = meta.understood_by(READER).unwrap_err();
        assert!(matches!(error, NotUnderstood::Unreadable { .. }), "{entry}");
    }
}

#[test]
fn setting_one_replaces_it_and_passes_the_others_on() {
    let unknown = r#"{"name":"other","version":9,"required":false,"data":1,"later":true}"#;
    let key = format!("\0extension {unknown}");
    let mut plan = plan(&plain(), plain());
    plan.sources.insert(key.clone(), Vec::new());
    for seconds in [1, 2] {
        plan.set_extension(&Pause::<1, false>(seconds)).unwrap();
    }
    let plan = read_again(&plan);
    assert_eq!(plan.extension(), Ok(Some(Pause::<1, false>(2))));
    assert!(plan.sources.contains_key(&key));
}

#[test]
fn only_a_required_one_gives_a_turn_and_needs_a_review() {
    let unchanged = plan(&plain(), with(&Pause::<1, false>(5)));
    assert_eq!(unchanged, plan(&plain(), plain()));
    let changed = plan(&with(&Pause::<1, true>(4)), with(&Pause::<1, true>(5)));
    assert_eq!(changed.turns.len(), 1);
    assert_ne!(changed.reviewed, unchanged.reviewed);
}

#[test]
fn a_plan_requires_what_its_old_and_new_releases_require() {
    let extended = with(&Pause::<1, true>(5));
    for plan in [plan(&extended, plain()), plan(&plain(), extended.clone())] {
        let plan = read_again(&plan);
        assert!(plan.understood().is_err());
        assert_eq!(plan.understood_by(READER), Ok(()));
        assert_eq!(plan.extension::<Pause<1, true>>(), Ok(None));
    }
}

/// 0.3.0 parses `sources` as these plain maps.
fn errors_of_0_3_0(extension: &impl Extension) -> Vec<serde_json::Error> {
    let mut plan = plan(&plain(), plain());
    plan.set_extension(extension).unwrap();
    let (release, plan) = (json!(with(extension).meta), json!(plan));
    let of_release = BTreeMap::<String, Digest>::deserialize(&release["sources"]).err();
    let of_plan = Sources::deserialize(&plan["sources"]).err();
    of_release.into_iter().chain(of_plan).collect()
}

#[test]
fn version_0_3_0_parses_optional_ones_only() {
    assert!(errors_of_0_3_0(&Pause::<1, false>(5)).is_empty());
    let errors = errors_of_0_3_0(&Pause::<1, true>(5));
    assert_eq!(errors.len(), 2);
    for error in errors {
        assert!(error.to_string().contains("newer version of Windlass"));
    }
}
