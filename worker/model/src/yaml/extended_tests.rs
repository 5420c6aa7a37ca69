//! One field is enough for a new key: it is read, suggested and in the schema, at any depth.

use schemars::{JsonSchema, schema_for};
use serde::Deserialize;

use super::{At, Extended, parse};
use crate::extra_keys;

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Shelf {
    /// As the base says.
    book: Option<Book>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Book {
    title: String,
}

extra_keys! {
    #[derive(Debug, Default, JsonSchema)]
    #[schemars(rename = "Shelf")]
    struct ShelfKeys {
        book: Option<Extended<Book, BookKeys>>,
    }
}

extra_keys! {
    #[derive(Debug, Default, JsonSchema)]
    #[schemars(rename = "Book")]
    struct BookKeys {
        pages: At<u32>,
    }
}

type WrittenShelf = Extended<Shelf, ShelfKeys>;

#[test]
fn an_extra_key_is_read_with_its_place() {
    let shelf: WrittenShelf = parse("x", b"book:\n  pages: 7\n  title: a\n").unwrap();
    assert!(shelf.base.book.is_none());
    let Extended { base, extra } = shelf.extra.book.unwrap();
    assert_eq!(base.title, "a");
    assert_eq!((extra.pages.value, extra.pages.line), (7, 2));
}

#[test]
fn keys_of_both_structs_are_suggested() {
    let text = b"book:\n  title: a\n  page: 7\n  titel: a\n";
    let findings = parse::<WrittenShelf>("x", text).unwrap_err();
    let hints = Vec::from_iter(findings.into_iter().filter_map(|finding| finding.hint));
    assert_eq!(hints, ["did you mean `pages`?", "did you mean `title`?"]);
}

#[test]
fn a_nested_extra_key_is_in_the_schema() {
    let schema = schema_for!(WrittenShelf).to_value();
    assert_eq!(
        schema["properties"]["book"]["description"],
        "As the base says."
    );
    let keys = schema["$defs"]["Book"]["properties"].as_object().unwrap();
    assert_eq!(Vec::from_iter(keys.keys()), ["title", "pages"]);
}
