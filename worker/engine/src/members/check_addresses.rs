//! By which address the system knows which machine. `members.address` is read from each node's release,
//! so a node could name another member's, and have that one forgotten in its place.

use windlass_model::ids::NodeName;

use super::check::{Heard, MembershipCheck};

impl<'a> MembershipCheck<'a> {
    /// Whether the repository gives the address to another member, and not to this machine.
    fn is_anothers(&self, node: &NodeName, address: &str) -> bool {
        let means = |own: &NodeName| self.machines.means(own, address);
        let mut all = self.machines.order.iter();
        !means(node) && all.any(|own| self.witnesses.is_member(own) && means(own))
    }

    /// `members.address` of the node's release, unless that is another member's.
    pub(super) fn held_address(&self, node: &NodeName) -> Option<&'a str> {
        let address = self
            .heard
            .get(node)
            .and_then(Heard::members)?
            .address
            .as_str();
        let is_taken = self.stored.addresses().any(|(other, recorded)| {
            other != node && recorded == address && self.table.record.took_part.contains(other)
        });
        let is_sure = address.is_empty() || self.machines.means(node, address);
        (is_sure || !(is_taken || self.is_anothers(node, address))).then_some(address)
    }

    /// The address that it had when it was in last; empty if there is none to rely on.
    pub(super) fn old_address(&self, node: &NodeName) -> &str {
        let mut recorded = self.stored.addresses();
        let recorded = recorded.find_map(|(own, address)| (own == node).then_some(address));
        let recorded = recorded.filter(|address| !self.is_anothers(node, address));
        recorded
            .or_else(|| self.held_address(node))
            .unwrap_or_default()
    }

    /// The machine that the system means by a name or an address.
    pub(super) fn machine(&self, text: &str) -> Option<NodeName> {
        if text.is_empty() {
            return None;
        }
        let order = || self.machines.order.iter();
        let members = || order().filter(|node| self.witnesses.is_member(node));
        let named = order().find(|node| node.as_str() == text);
        let holder = || members().find(|node| self.held_address(node) == Some(text));
        let recorded = || {
            let mut recorded = self.stored.addresses().map(|(node, _)| node);
            recorded.find(|node| node.as_str() == text || self.old_address(node) == text)
        };
        let known = named.or_else(holder).or_else(recorded);
        known.or_else(|| self.machines.addresses.get(text)).cloned()
    }
}
