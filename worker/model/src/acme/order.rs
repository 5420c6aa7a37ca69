//! The steps of an order, as a fold over its stored entries. The worker carries out a step, stores
//! its entry, and then the next step is due. If it is killed in between, the step is carried out
//! again, which every step allows. What the authority knows better (whether an order is ready, or
//! valid already) is asked again and not stored.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::failure::OrderFailure;
use super::issued::Issued;
use crate::ids::Digest;
use crate::model::Challenge;
use crate::model::acme::KeyType;
use crate::model::names::{CertName, Label};

/// What an authority will ask for, and what is answered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChallengeProof {
    pub name: CertName,
    pub token: String,
    /// Over HTTP the token's answer, through DNS the record's text.
    pub answer: String,
}

/// What is ordered; the first entry of every order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OrderRequest {
    pub certificate: Label,
    /// The authority's name.
    pub authority: Label,
    pub directory: String,
    pub names: Vec<CertName>,
    pub key: KeyType,
    pub profile: Option<Label>,
    pub terms: Digest,
    /// Nothing but a rehearsal: what comes of it is thrown away.
    pub rehearsal: bool,
    #[serde(default)]
    pub challenge: Challenge,
}

/// What is stored of an order. Never a private key: that has a place of its own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "entry", rename_all = "kebab-case")]
#[serde(rename = "Entry")]
pub enum OrderEntry {
    Begun(OrderRequest),
    /// The private key is stored.
    Keyed,
    /// The authority knows the order.
    Placed {
        url: String,
    },
    /// The answers to challenges are being given.
    Published {
        proofs: Vec<ChallengeProof>,
    },
    /// The addresses that the names lead to gave a probe's answer.
    Probed,
    /// The authority is convinced.
    Ready,
    /// The authority has the request.
    Finalized,
    /// Certificate and chain, PEM.
    Downloaded {
        chain: String,
    },
    /// Chain and key lie where rolls take them from.
    Stored {
        issued: Issued,
    },
    /// Whoever rolls was told. The order is over.
    Announced,
    /// A rehearsal went well. The order is over.
    Rehearsed,
    /// It did not go on. `Failure::ends_order` says whether the order is over.
    Failed {
        failure: OrderFailure,
        why: String,
        /// A digest of how the authority was asked: where that changes, the next try need not wait.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        settings: Option<Digest>,
    },
}

/// The step to carry out next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OrderStep {
    MakeKey,
    Place,
    Publish,
    Probe,
    Prove,
    Finalize,
    Download,
    Store,
    Announce,
    /// Stores that the rehearsal succeeded.
    EndRehearsal,
    /// No step is left.
    Over,
}

/// Stored entries that do not form an order.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the order's stored entries are inconsistent: {0}")]
pub struct InvalidOrder(&'static str);

/// An order in the state that its entries give.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Order {
    pub begun: OrderRequest,
    pub url: Option<String>,
    pub proofs: Vec<ChallengeProof>,
    pub chain: Option<String>,
    pub issued: Option<Issued>,
    next: OrderStep,
}

impl Order {
    /// An order of which only the request is stored.
    pub fn new(begun: OrderRequest) -> Self {
        Self {
            begun,
            url: None,
            proofs: Vec::new(),
            chain: None,
            issued: None,
            next: OrderStep::MakeKey,
        }
    }

    /// The order that these entries give, oldest first.
    pub fn fold<'a>(
        entries: impl IntoIterator<Item = &'a OrderEntry>,
    ) -> Result<Self, InvalidOrder> {
        let mut entries = entries.into_iter();
        let Some(OrderEntry::Begun(begun)) = entries.next() else {
            return Err(InvalidOrder("the first one is not the request"));
        };
        let mut order = Self::new(begun.clone());
        entries.try_for_each(|entry| order.apply(entry))?;
        Ok(order)
    }

    /// Advances the order by one more entry.
    pub fn apply(&mut self, entry: &OrderEntry) -> Result<(), InvalidOrder> {
        self.next = match (entry, self.next) {
            (OrderEntry::Failed { failure, .. }, step) if step != OrderStep::Over => {
                if failure.ends_order() {
                    OrderStep::Over
                } else {
                    step
                }
            }
            (OrderEntry::Keyed, OrderStep::MakeKey) => OrderStep::Place,
            (OrderEntry::Placed { url }, OrderStep::Place) => {
                self.url = Some(url.clone());
                OrderStep::Publish
            }
            // The authority may accept names that it validated before: then there is no challenge
            // to answer.
            (OrderEntry::Published { proofs }, OrderStep::Publish) => {
                self.proofs.clone_from(proofs);
                if proofs.is_empty() {
                    OrderStep::Prove
                } else {
                    OrderStep::Probe
                }
            }
            (OrderEntry::Probed, OrderStep::Probe) => OrderStep::Prove,
            (OrderEntry::Ready, OrderStep::Prove) => OrderStep::Finalize,
            (OrderEntry::Finalized, OrderStep::Finalize) => OrderStep::Download,
            (OrderEntry::Downloaded { chain }, OrderStep::Download) => {
                self.chain = Some(chain.clone());
                if self.begun.rehearsal {
                    OrderStep::EndRehearsal
                } else {
                    OrderStep::Store
                }
            }
            (OrderEntry::Stored { issued }, OrderStep::Store) => {
                self.issued = Some(issued.clone());
                OrderStep::Announce
            }
            (OrderEntry::Announced, OrderStep::Announce)
            | (OrderEntry::Rehearsed, OrderStep::EndRehearsal) => OrderStep::Over,
            _ => return Err(InvalidOrder("one is out of order")),
        };
        Ok(())
    }

    pub fn next(&self) -> OrderStep {
        self.next
    }

    /// Whether its challenges must be answered: an authority may send requests until it has
    /// decided.
    pub fn answers(&self) -> bool {
        matches!(self.next, OrderStep::Probe | OrderStep::Prove)
    }
}
