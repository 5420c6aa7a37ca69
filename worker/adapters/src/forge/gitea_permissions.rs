//! Reads who may merge at Gitea and Forgejo: accounts that may write and, if the branch's rule has
//! a whitelist, are on it. Both can also come from a team. An ordinary team has a permission for
//! each part of a repository, which an account's own permission does not include. And a team's
//! members are visible only to themselves and to owners of the organisation.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::github::GitHub;
use super::github_permissions::{WRITES, parse_reply};
use super::json::{User, account, all, escaped, plain};
use crate::ports::forge::{Account, ForgeError, MergeRight};

const OWNER: &str = "owner";

#[derive(Deserialize)]
struct Branch {
    #[serde(default, deserialize_with = "plain")]
    protected: bool,
    /// Also empty if the worker's account does not administer the repository.
    #[serde(default, deserialize_with = "plain")]
    effective_branch_protection_name: String,
}

#[derive(Deserialize)]
struct Protection {
    #[serde(default, deserialize_with = "plain")]
    enable_merge_whitelist: bool,
    #[serde(default, deserialize_with = "plain")]
    merge_whitelist_usernames: Vec<String>,
    #[serde(default, deserialize_with = "plain")]
    merge_whitelist_teams: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Team {
    id: u64,
    name: String,
    #[serde(default, deserialize_with = "plain")]
    permission: String,
    #[serde(default, deserialize_with = "plain")]
    units_map: BTreeMap<String, String>,
}

impl Team {
    /// Whether its members may push, which merging requires.
    pub(super) fn writes(&self) -> bool {
        let code = self.units_map.get("repo.code").unwrap_or(&self.permission);
        WRITES.contains(&code.as_str())
    }

    /// An account's own permission names the organisation's owners already, so the members of their
    /// team need not be visible.
    fn owns(&self) -> bool {
        self.permission == OWNER
    }
}

/// A branch's rule, as far as the worker's account may see it.
pub(super) enum Whitelist {
    /// Every account that may write may merge.
    None,
    Of {
        users: Vec<String>,
        teams: Vec<String>,
    },
    Unseen(String),
}

impl GitHub {
    pub(super) async fn merges(
        &self,
        account: &Account,
        branch: &str,
        permission: &str,
    ) -> Result<MergeRight, ForgeError> {
        let is_owner = permission == OWNER;
        if !WRITES.contains(&permission) {
            let may = self.is_in((account, is_owner), Team::writes).await?;
            if may != MergeRight::Yes {
                return Ok(may);
            }
        }
        let (users, teams) = match self.whitelist(branch).await? {
            Whitelist::None => return Ok(MergeRight::Yes),
            Whitelist::Unseen(why) => return Ok(MergeRight::Unseen(why)),
            Whitelist::Of { users, teams } => (users, teams),
        };
        let is_it = |user: &String| user.eq_ignore_ascii_case(&account.login);
        if users.iter().any(is_it) {
            return Ok(MergeRight::Yes);
        }
        if teams.is_empty() {
            return Ok(MergeRight::No);
        }
        let is_named = |team: &Team| teams.contains(&team.name);
        self.is_in((account, is_owner), is_named).await
    }

    pub(super) async fn whitelist(&self, branch: &str) -> Result<Whitelist, ForgeError> {
        let unseen = |why: &str| {
            Whitelist::Unseen(format!(
                "the rule for {branch} is not visible: our account needs administrator access to {}{why}",
                self.project
            ))
        };
        let path = self.at(&format!("branches/{}", escaped(branch)));
        let Some(branch) = parse_reply::<Branch>(self.http.get(&path).await)? else {
            return Ok(Whitelist::None);
        };
        let rule = branch.effective_branch_protection_name;
        if rule.is_empty() {
            return Ok(if branch.protected {
                unseen("")
            } else {
                Whitelist::None
            });
        }
        let path = self.at(&format!("branch_protections/{}", escaped(&rule)));
        Ok(
            match parse_reply::<Protection>(self.http.get(&path).await) {
                Err(ForgeError::Denied(why)) => unseen(&format!(" ({why})")),
                rule => match rule?.filter(|rule| rule.enable_merge_whitelist) {
                    Some(rule) => Whitelist::Of {
                        users: rule.merge_whitelist_usernames,
                        teams: rule.merge_whitelist_teams,
                    },
                    None => Whitelist::None,
                },
            },
        )
    }

    /// Whether the account is in one of these teams.
    async fn is_in(
        &self,
        (account, is_owner): (&Account, bool),
        wanted: impl Fn(&Team) -> bool + Send,
    ) -> Result<MergeRight, ForgeError> {
        let mut teams = match self.teams().await {
            Err(ForgeError::Denied(why)) => {
                let why = format!("the teams of {} are not visible ({why})", self.project);
                return Ok(MergeRight::Unseen(why));
            }
            teams => teams?,
        };
        teams.retain(wanted);
        let mut hidden = Vec::new();
        for team in teams {
            if team.owns() {
                if is_owner {
                    return Ok(MergeRight::Yes);
                }
                continue;
            }
            match self.members(&team).await? {
                Some(members) if members.contains(&account.id) => return Ok(MergeRight::Yes),
                Some(_) => {}
                None => hidden.push(team.name),
            }
        }
        Ok(unseen(&hidden).map_or(MergeRight::No, MergeRight::Unseen))
    }

    /// The teams with access to this repository. A repository that belongs to a person has none.
    pub(super) async fn teams(&self) -> Result<Vec<Team>, ForgeError> {
        // The forge sends all teams at once, without a page or a count.
        let teams = self.http.page(&self.at("teams")).await?;
        all(teams.unwrap_or_default())
    }

    /// The teams whose members may merge, but are not visible to the worker's account.
    pub(super) async fn hidden(&self, branch: &str) -> Result<Vec<String>, ForgeError> {
        let mut teams = self.teams().await?;
        match self.whitelist(branch).await? {
            Whitelist::Of { teams: named, .. } => {
                teams.retain(|team| team.writes() || named.contains(&team.name));
            }
            Whitelist::None | Whitelist::Unseen(_) => teams.retain(Team::writes),
        }
        let mut hidden = Vec::new();
        for team in teams.into_iter().filter(|team| !team.owns()) {
            if self.members(&team).await?.is_none() {
                hidden.push(team.name);
            }
        }
        Ok(hidden)
    }

    /// `None` if the members are not visible. To an account outside of the organisation, the forge
    /// reports that the team does not exist.
    async fn members(&self, team: &Team) -> Result<Option<Vec<u64>>, ForgeError> {
        let path = format!("/teams/{}/members?{}", team.id, self.pages());
        let members = match self.http.list(&path).await {
            Ok(Some(members)) => all::<User>(members)?,
            Ok(None) | Err(ForgeError::Denied(_)) => return Ok(None),
            Err(error) => return Err(error),
        };
        let members = members.into_iter().map(|user| account(Some(user)).id);
        Ok(Some(members.collect()))
    }
}

/// Says what to do about teams whose members are not visible, if there are any.
pub(super) fn unseen(hidden: &[String]) -> Option<String> {
    (!hidden.is_empty()).then(|| {
        format!(
            "who is in the team {}, whose members may merge, is not visible: the token needs the scope read:organization, and its account must be in that team or in Owners",
            hidden.join(", ")
        )
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::json::read;
    use super::*;

    #[test]
    fn a_team_may_merge_that_may_write_to_the_code() {
        let team = |permission: &str, units: Value| {
            let team =
                json!({ "id": 3, "name": "devs", "permission": permission, "units_map": units });
            read::<Team>(team).unwrap().writes()
        };
        assert!(team(
            "none",
            json!({ "repo.code": "write", "repo.pulls": "read" })
        ));
        assert!(team("owner", json!({ "repo.code": "owner" })));
        assert!(!team(
            "none",
            json!({ "repo.code": "read", "repo.pulls": "write" })
        ));
        // Older versions have one permission for everything.
        assert!(team("write", Value::Null));
        assert!(!team("read", json!({})));
    }
}
