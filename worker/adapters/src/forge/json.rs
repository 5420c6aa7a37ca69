//! Parses the answers of forges into the fields that the worker needs. Forges and their versions
//! differ in what they leave out, set to null or send twice under two names. None of that may make
//! a whole answer unreadable.

use jiff::Timestamp;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use windlass_model::percent::encode_value;

use crate::ports::forge::{Account, ForgeError};

/// GitHub calls the name `login`, GitLab `username`; Gitea and Forgejo send both. These two give
/// numbers below zero to accounts that belong to no person: deleted ones, and that of their
/// Actions.
#[derive(Debug, Default, Deserialize)]
pub(super) struct User {
    #[serde(default, deserialize_with = "plain")]
    id: i64,
    #[serde(default, deserialize_with = "plain")]
    login: String,
    #[serde(default, deserialize_with = "plain")]
    username: String,
}

/// GitHub sends nothing for a deleted account, and shows people this login. No account has the
/// number 0.
pub(super) fn account(user: Option<User>) -> Account {
    let user = user.unwrap_or_default();
    let named = [user.login, user.username];
    let named = named.into_iter().find(|name| !name.is_empty());
    Account {
        id: user.id.cast_unsigned(),
        login: named.unwrap_or_else(|| "ghost".to_owned()),
    }
}

/// The token's account. It must be a real one, or else comments of deleted accounts would count as
/// the worker's own.
pub(super) fn myself(body: Value) -> Result<Account, ForgeError> {
    let user = read::<User>(body)?;
    if user.id <= 0 {
        let why = "its answer does not name the token's account";
        return Err(ForgeError::Refused(why.to_owned()));
    }
    Ok(account(Some(user)))
}

/// For a field in which missing and null mean the same.
pub(super) fn plain<'de, D, T>(value: D) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de> + Default,
{
    Ok(Option::deserialize(value)?.unwrap_or_default())
}

/// For a field that the worker can do without: a value of another type counts as missing.
pub(super) fn known<'de, D, T>(value: D) -> Result<Option<T>, D::Error>
where
    D: Deserializer<'de>,
    T: DeserializeOwned,
{
    Ok(serde_json::from_value(Value::deserialize(value)?).ok())
}

pub(super) fn time(text: Option<String>) -> Option<Timestamp> {
    text.and_then(|text| text.parse().ok())
}

pub(super) fn read<T: DeserializeOwned>(body: Value) -> Result<T, ForgeError> {
    serde_json::from_value(body)
        .map_err(|error| ForgeError::Refused(format!("its answer is not as expected: {error}")))
}

/// Gitea puts null into a list for an item that it could not read itself.
pub(super) fn all<T: DeserializeOwned>(items: Vec<Value>) -> Result<Vec<T>, ForgeError> {
    let items = items.into_iter().filter(|item| !item.is_null());
    items.map(read).collect()
}

/// Escapes a text as part of a path.
pub(super) fn escaped(text: &str) -> String {
    encode_value(text)
}

/// For a missing object. The forge does not distinguish it from one that the token may not see.
pub(super) fn unseen(what: &str) -> ForgeError {
    ForgeError::Denied(format!(
        "{what} does not exist, or the token may not see it"
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn of(user: Value) -> (u64, String) {
        let account = account(read(user).unwrap());
        (account.id, account.login)
    }

    #[test]
    fn a_user_is_read_under_either_name_or_both() {
        let alice = (1, "alice".to_owned());
        assert_eq!(
            of(json!({ "id": 1, "login": "alice", "username": "alice" })),
            alice
        );
        assert_eq!(
            of(json!({ "id": 1, "login": "alice", "username": null })),
            alice
        );
        assert_eq!(of(json!({ "id": 1, "username": "alice" })), alice);
        assert_eq!(of(json!({ "id": -1, "login": "Ghost" })).0, u64::MAX);
        for nobody in [json!(null), json!({}), json!({ "id": null, "login": "" })] {
            assert_eq!(of(nobody), (0, "ghost".to_owned()));
        }
    }

    #[test]
    fn the_tokens_account_is_never_nobody() {
        assert_eq!(myself(json!({ "id": 7, "username": "bot" })).unwrap().id, 7);
        for nobody in [
            json!(null),
            json!({}),
            json!({ "id": -1, "login": "Ghost" }),
        ] {
            assert!(myself(nobody).is_err());
        }
    }
}
