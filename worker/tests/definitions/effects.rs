//! What a pull request says first of paths and guards.

use windlass_engine::effects::{Surface, between};
use windlass_model::model;
use windlass_report::report::effects::{Tense, describe};

use crate::definitions::fixture::Repository;

/// `None`: there is no such file.
fn merging(file: &str, before: Option<&str>, after: Option<&str>) -> String {
    let [base, result] = [before, after].map(|text| {
        let repository = Repository::starter().with(text.map(|text| (file, text)).as_slice());
        Surface::new(&model::load(&repository.snapshot).model.unwrap(), &[])
    });
    describe(&between(Some(&base), &result), Tense::Merging)
        .unwrap()
        .plain()
}

#[test]
fn a_guard_that_comes_or_goes_is_said() {
    let open = "hosts: www.example.org\npath: /admin\non: { role: web }\nport: 8090\n";
    let guarded = format!("{open}allow: public\n");
    let site = |before, after| merging("sites/x.yaml", before, after);
    let opens = "opens www.example.org/admin to everyone";
    assert_eq!(site(Some(&guarded), Some(open)), opens);
    assert_eq!(site(Some(&guarded), None), opens);
    assert_eq!(
        site(None, Some(&guarded)),
        "restricts access to www.example.org/admin"
    );
    assert_eq!(site(None, Some(open)), "puts www.example.org/admin online");

    let open = "listen: 25\non: { role: edge }\nto: { address: 10.8.0.20 }\n";
    let said = merging(
        "forwards/x.yaml",
        Some(&format!("{open}allow: public\n")),
        Some(open),
    );
    assert_eq!(said, "opens port 25/tcp to everyone");
}
