//! Reads who may merge at GitHub: accounts that may write, as far as the branch's protection allows
//! them. Protection that the token may not read does not count. `gitea_permissions` has the part
//! for Gitea and Forgejo.

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use windlass_report::preview::ForgeKind;

use super::github::GitHub;
use super::http::ForgeReply;
use super::json::{all, escaped, plain, read};
use crate::ports::forge::{Account, ForgeError, MergeRight};

/// Permissions that include pushing, at any of these forges.
pub(super) const WRITES: [&str; 4] = ["write", "maintain", "admin", "owner"];

#[derive(Deserialize)]
struct Permission {
    #[serde(default, deserialize_with = "plain")]
    permission: String,
}

/// Of GitHub's classic protection.
#[derive(Deserialize)]
struct Restrictions {
    #[serde(default, deserialize_with = "plain")]
    users: Vec<Named>,
    #[serde(default, deserialize_with = "plain")]
    teams: Vec<Team>,
}

#[derive(Deserialize)]
struct Named {
    login: String,
}

#[derive(Deserialize)]
struct Team {
    slug: String,
}

/// The state of an account that was only invited is "pending".
#[derive(Deserialize)]
struct Membership {
    state: String,
}

/// Of GitHub's rulesets.
#[derive(Deserialize)]
struct Rule {
    r#type: String,
}

impl GitHub {
    pub(super) async fn rights(
        &self,
        account: &Account,
        branch: &str,
    ) -> Result<MergeRight, ForgeError> {
        let permission = match self.permission(account).await {
            Ok(Some(permission)) => permission,
            Ok(None) => return Ok(MergeRight::No),
            Err(ForgeError::Denied(why)) => {
                return Ok(MergeRight::Unseen(format!(
                    "who may write to {} is not visible ({why}): our account needs {} access to it",
                    self.project,
                    match self.kind {
                        ForgeKind::GitHub => "write",
                        _ => "administrator",
                    }
                )));
            }
            Err(error) => return Err(error),
        };
        let permission = permission.as_str();
        let writes = WRITES.contains(&permission);
        match self.kind {
            kind if kind.is_gitea_like() => self.merges(account, branch, permission).await,
            _ if !writes => Ok(MergeRight::No),
            // Administrators may always push there.
            _ if permission == "admin" => Ok(MergeRight::Yes),
            _ => self.is_let_through(account, branch).await,
        }
    }

    /// `None` if there is no such account.
    pub(super) async fn permission(&self, account: &Account) -> Result<Option<String>, ForgeError> {
        let path = self.at(&format!("collaborators/{}/permission", account.login));
        let permission = parse_reply::<Permission>(self.http.get(&path).await)?;
        Ok(permission.map(|it| it.permission))
    }

    async fn is_let_through(
        &self,
        account: &Account,
        branch: &str,
    ) -> Result<MergeRight, ForgeError> {
        if self.has_rule(branch, "update").await? {
            // Only accounts that bypass the rule may push, and only administrators can see which
            // these are.
            return Ok(MergeRight::No);
        }
        let branch = escaped(branch);
        let path = self.at(&format!("branches/{branch}/protection/restrictions"));
        let allowed = match parse_reply::<Restrictions>(self.http.get(&path).await) {
            Ok(Some(allowed)) => allowed,
            Ok(None) | Err(ForgeError::Denied(_)) => return Ok(MergeRight::Yes),
            Err(error) => return Err(error),
        };
        let login = &account.login;
        let is_it = |user: &Named| user.login.eq_ignore_ascii_case(login);
        if allowed.users.iter().any(is_it) {
            return Ok(MergeRight::Yes);
        }
        let mut unseen = None;
        for Team { slug } in &allowed.teams {
            let path = format!("/orgs/{}/teams/{slug}/memberships/{login}", self.owner());
            match parse_reply::<Membership>(self.http.get(&path).await) {
                Ok(Some(member)) if member.state == "active" => return Ok(MergeRight::Yes),
                Ok(Some(_)) => {}
                // If the worker's account cannot see a team, the forge reports every account as no
                // member.
                Ok(None) if self.sees(slug).await? => {}
                Ok(None) | Err(ForgeError::Denied(_)) => unseen = Some(slug),
                Err(error) => return Err(error),
            }
        }
        Ok(unseen.map_or(MergeRight::No, |team| {
            MergeRight::Unseen(format!(
                "the members of the team {team}, who may push to the branch, are not visible: the token needs *Members* of the organisation, read"
            ))
        }))
    }

    /// Whether a ruleset gives the branch a rule of this type.
    pub(super) async fn has_rule(&self, branch: &str, kind: &str) -> Result<bool, ForgeError> {
        let branch = escaped(branch);
        let path = self.at(&format!("rules/branches/{branch}?{}", self.pages()));
        let rules = match self.http.list(&path).await {
            Err(ForgeError::Denied(_)) => Vec::new(),
            rules => all::<Rule>(rules?.unwrap_or_default())?,
        };
        Ok(rules.iter().any(|rule| rule.r#type == kind))
    }

    /// Whether a classic protection may restrict pushes without the token seeing it. The
    /// restrictions themselves do not tell: they are "not found" also where there are none.
    pub(super) async fn hides_restrictions(&self, branch: &str) -> Result<bool, ForgeError> {
        let path = self.at(&format!("branches/{}", escaped(branch)));
        let branch = self.visible(&path).await?.unwrap_or_default();
        // A ruleset makes a branch `protected` too, but does not enable `protection`.
        if branch["protected"] != true || branch["protection"]["enabled"] == false {
            return Ok(false);
        }
        let repository = self.visible(&format!("/repos/{}", self.project)).await?;
        // Only organisations can restrict pushes.
        if repository.is_some_and(|it| it["owner"]["type"] == "User") {
            return Ok(false);
        }
        Ok(self.visible(&format!("{path}/protection")).await?.is_none())
    }

    async fn sees(&self, team: &str) -> Result<bool, ForgeError> {
        let path = format!("/orgs/{}/teams/{team}", self.owner());
        Ok(self.visible(&path).await?.is_some())
    }

    async fn visible(&self, path: &str) -> Result<Option<Value>, ForgeError> {
        match self.http.get(path).await {
            Ok(answer) => Ok(answer.map(|answer| answer.body)),
            Err(ForgeError::Denied(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn owner(&self) -> &str {
        self.project.split('/').next().unwrap_or_default()
    }
}

pub(super) fn parse_reply<T: DeserializeOwned>(
    answered: ForgeReply,
) -> Result<Option<T>, ForgeError> {
    answered?.map(|answer| read(answer.body)).transpose()
}
