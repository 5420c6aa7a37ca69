//! The order in which uploads are copied and their commit is deployed. The nodes tell what is left,
//! because a later commit can succeed without the change.

use anyhow::{Context as _, Result, ensure};

/// What the checkout's commit needs before its shared volumes are in use.
pub(super) trait SharingSteps {
    fn is_pushed(&self) -> Result<bool>;
    /// Pushes the commit, and returns whether its roll has succeeded.
    fn push_and_follow(&self) -> Result<bool>;
    fn retry(&self) -> Result<bool>;
    /// Whether a node's release still has one of the volumes.
    fn is_any_local(&self) -> Result<bool>;
    /// Leaves the services running on the shared copy. A finished copy is not repeated.
    fn copy(&self) -> Result<()>;
}

pub(super) fn carry_out(steps: &impl SharingSteps) -> Result<()> {
    let was_pushed = steps.is_pushed()?;
    if was_pushed {
        // An interrupted command may have left its roll under way.
        steps.push_and_follow()?;
    }
    if !steps.is_any_local()? {
        return Ok(());
    }
    // The copy comes first, because the nodes would refuse the commit without it.
    steps.copy()?;
    deploy(steps, was_pushed)
        .context("the applications run on the shared uploads, but still on one node")
}

fn deploy(steps: &impl SharingSteps, was_pushed: bool) -> Result<()> {
    if !was_pushed {
        ensure!(steps.push_and_follow()?, "the commit is not live");
    }
    if steps.is_any_local()? {
        ensure!(steps.retry()?, "the commit is not live");
        ensure!(
            !steps.is_any_local()?,
            "the nodes' release does not share the volumes"
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::cell::{Cell, RefCell};

    use super::*;

    #[derive(Clone, Copy, PartialEq, Eq)]
    enum Roll {
        Shares,
        Fails,
        /// It succeeds without the change.
        LeavesOut,
    }

    struct Cluster {
        is_pushed: bool,
        can_copy: bool,
        rolls: RefCell<Vec<Roll>>,
        is_local: Cell<bool>,
        done: RefCell<Vec<&'static str>>,
    }

    impl Cluster {
        fn roll(&self, step: &'static str) -> Result<bool> {
            self.done.borrow_mut().push(step);
            let roll = self.rolls.borrow_mut().pop().context("a roll too many")?;
            self.is_local.set(roll != Roll::Shares);
            Ok(roll != Roll::Fails)
        }
    }

    impl SharingSteps for Cluster {
        fn is_pushed(&self) -> Result<bool> {
            Ok(self.is_pushed)
        }

        fn push_and_follow(&self) -> Result<bool> {
            self.roll("push")
        }

        fn retry(&self) -> Result<bool> {
            self.roll("retry")
        }

        fn is_any_local(&self) -> Result<bool> {
            Ok(self.is_local.get())
        }

        fn copy(&self) -> Result<()> {
            self.done.borrow_mut().push("copy");
            ensure!(self.can_copy, "no room");
            Ok(())
        }
    }

    #[test]
    fn uploads_count_as_shared_only_when_the_nodes_report_it() {
        use Roll::{Fails, LeavesOut, Shares};
        let rows: [(bool, bool, &[Roll], &str); 9] = [
            (false, true, &[Shares], "copy push done"),
            (false, false, &[], "copy failed"),
            (false, true, &[Fails], "copy push failed"),
            (false, true, &[LeavesOut, Shares], "copy push retry done"),
            (true, true, &[Shares], "push done"),
            (true, true, &[Fails, Shares], "push copy retry done"),
            (true, true, &[Fails, Fails], "push copy retry failed"),
            (true, true, &[LeavesOut, Shares], "push copy retry done"),
            (true, true, &[LeavesOut; 2], "push copy retry failed"),
        ];
        for (is_pushed, can_copy, rolls, expected) in rows {
            let cluster = Cluster {
                is_pushed,
                can_copy,
                rolls: RefCell::new(rolls.iter().rev().copied().collect()),
                is_local: Cell::new(true),
                done: RefCell::default(),
            };
            let end = carry_out(&cluster).map_or("failed", |()| "done");
            assert_eq!(format!("{} {end}", cluster.done.take().join(" ")), expected);
        }
    }
}
