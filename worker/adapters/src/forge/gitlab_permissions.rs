//! Reads who may merge at GitLab: the roles, accounts and groups that the branch's protection
//! allows. If several protections match the branch, GitLab allows whatever any of them allows.

use serde::Deserialize;

use super::gitlab::GitLab;
use super::json::{all, plain, read};
use crate::ports::forge::{Account, ForgeError, MergeRight};

/// The role that merging into an unprotected branch requires, and setting the status of a commit
/// there.
pub(super) const DEVELOPER: u64 = 30;
/// The role in GitLab's default protection. It is required if the worker's account may not read the
/// protections.
const MAINTAINER: u64 = 40;

#[derive(Deserialize)]
struct Member {
    #[serde(default, deserialize_with = "plain")]
    access_level: u64,
}

#[derive(Deserialize)]
struct Protected {
    /// May contain `*`.
    name: String,
    #[serde(default, deserialize_with = "plain")]
    merge_access_levels: Vec<Allowed>,
}

/// A role, an account or a group. The role 0 allows no account.
#[derive(Deserialize)]
struct Allowed {
    #[serde(default)]
    access_level: Option<u64>,
    #[serde(default)]
    user_id: Option<u64>,
    #[serde(default)]
    group_id: Option<u64>,
}

impl GitLab {
    pub(super) async fn rights(
        &self,
        account: &Account,
        branch: &str,
    ) -> Result<MergeRight, ForgeError> {
        let Some(level) = self.level(account).await? else {
            return Ok(MergeRight::No);
        };
        let protections = match self.listed("protected_branches?per_page=100").await {
            Ok(found) => all::<Protected>(found)?,
            Err(ForgeError::Denied(_)) => return Ok((level >= MAINTAINER).into()),
            Err(error) => return Err(error),
        };
        let matching = protections.into_iter();
        let mut matching = matching.filter(|it| matches(&it.name, branch)).peekable();
        if matching.peek().is_none() {
            return Ok((level >= DEVELOPER).into());
        }
        let mut may = MergeRight::No;
        for allowed in matching.flat_map(|it| it.merge_access_levels) {
            match self.is_meant(&allowed, account, level).await? {
                MergeRight::Yes => return Ok(MergeRight::Yes),
                MergeRight::No => {}
                unseen @ MergeRight::Unseen(_) => may = unseen,
            }
        }
        Ok(may)
    }

    /// The account's role in the project, as GitLab's number. `None` if it has none.
    pub(super) async fn level(&self, account: &Account) -> Result<Option<u64>, ForgeError> {
        let path = self.at(&format!("members/all/{}", account.id));
        let answer = self.http.get(&path).await?;
        let member = answer.map(|answer| read::<Member>(answer.body));
        Ok(member.transpose()?.map(|member| member.access_level))
    }

    async fn is_meant(
        &self,
        allowed: &Allowed,
        account: &Account,
        level: u64,
    ) -> Result<MergeRight, ForgeError> {
        match (allowed.user_id, allowed.group_id, allowed.access_level) {
            (Some(user), ..) => Ok((user == account.id).into()),
            (None, Some(group), _) => {
                let path = format!("/groups/{group}/members/all/{}", account.id);
                let is_seen = match self.http.get(&path).await {
                    Ok(Some(_)) => return Ok(MergeRight::Yes),
                    // For an account outside of it, a private group does not exist.
                    Ok(None) => self.http.get(&format!("/groups/{group}")).await,
                    Err(error) => Err(error),
                };
                match is_seen {
                    Ok(Some(_)) => Ok(MergeRight::No),
                    Ok(None) | Err(ForgeError::Denied(_)) => Ok(MergeRight::Unseen(format!(
                        "who is in the group {group}, whose members may merge, is not visible: our account must be in it"
                    ))),
                    Err(error) => Err(error),
                }
            }
            (None, None, Some(role)) => Ok((role > 0 && level >= role).into()),
            (None, None, None) => Ok(MergeRight::No),
        }
    }
}

/// Matches as GitLab does: `*` stands for any text, also with slashes.
fn matches(pattern: &str, branch: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(mut rest) = parts.next().and_then(|first| branch.strip_prefix(first)) else {
        return false;
    };
    let Some(last) = parts.next_back() else {
        return rest.is_empty();
    };
    for part in parts {
        let Some(at) = rest.find(part) else {
            return false;
        };
        rest = rest.get(at + part.len()..).unwrap_or_default();
    }
    rest.ends_with(last)
}

#[cfg(test)]
mod tests {
    use super::matches;

    #[test]
    fn a_star_stands_for_any_text() {
        for pattern in ["main", "*", "ma*", "*in", "m*n", "m*i*", "**", "*main*"] {
            assert!(matches(pattern, "main"), "{pattern}");
        }
        for pattern in ["mai", "main2", "x*", "*x", "m*a*m", "main*n", ""] {
            assert!(!matches(pattern, "main"), "{pattern}");
        }
        assert!(matches("release/*", "release/1/a"));
    }
}
