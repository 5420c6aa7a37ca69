//! However an order is interrupted, its entries lead on to its end, and an entry out of order is
//! refused.

use proptest::prelude::*;

use crate::acme::failure::OrderFailure;
use crate::acme::issued::{Issued, Lifetime};
use crate::acme::order::{ChallengeProof, Order, OrderEntry, OrderRequest, OrderStep};
use crate::ids::Digest;
use crate::model::acme::KeyType;

fn begun(rehearsal: bool) -> OrderRequest {
    OrderRequest {
        certificate: "blog".parse().unwrap(),
        authority: "one".parse().unwrap(),
        directory: "https://one.example.net/dir".to_owned(),
        names: vec!["blog.example.org".parse().unwrap()],
        key: KeyType::EcdsaP256,
        profile: None,
        terms: Digest::of(b"terms"),
        rehearsal,
        challenge: crate::model::Challenge::Http,
    }
}

/// The entry that carrying out a step stores.
fn done(step: OrderStep, proven_before: bool) -> OrderEntry {
    let proof = || ChallengeProof {
        name: "blog.example.org".parse().unwrap(),
        token: "t".to_owned(),
        answer: "t.x".to_owned(),
    };
    match step {
        OrderStep::MakeKey => OrderEntry::Keyed,
        OrderStep::Place => OrderEntry::Placed {
            url: "https://one.example.net/order/1".to_owned(),
        },
        OrderStep::Publish if proven_before => OrderEntry::Published { proofs: Vec::new() },
        OrderStep::Publish => OrderEntry::Published {
            proofs: vec![proof()],
        },
        OrderStep::Probe => OrderEntry::Probed,
        OrderStep::Prove => OrderEntry::Ready,
        OrderStep::Finalize => OrderEntry::Finalized,
        OrderStep::Download => OrderEntry::Downloaded {
            chain: "PEM".to_owned(),
        },
        OrderStep::Store => OrderEntry::Stored {
            issued: Issued {
                serial: "01".to_owned(),
                lifetime: Lifetime {
                    from: "2026-01-01T00:00:00Z".parse().unwrap(),
                    until: "2026-03-01T00:00:00Z".parse().unwrap(),
                },
                terms: Digest::of(b"terms"),
                directory: "https://one.example.net/dir".to_owned(),
            },
        },
        OrderStep::Announce => OrderEntry::Announced,
        OrderStep::EndRehearsal => OrderEntry::Rehearsed,
        OrderStep::Over => unreachable!(),
    }
}

fn failure() -> impl Strategy<Value = OrderFailure> {
    prop_oneof![
        Just(OrderFailure::Unreachable),
        Just(OrderFailure::RateLimited { until: None }),
        Just(OrderFailure::PathBroken),
        Just(OrderFailure::Local),
    ]
}

proptest! {
    #[test]
    fn an_order_cut_short_anywhere_comes_to_its_end(
        rehearsal: bool,
        proven_before: bool,
        stumbles in prop::collection::vec(prop::option::of(failure()), 0..24),
    ) {
        let mut stored = vec![OrderEntry::Begun(begun(rehearsal))];
        let mut stumbles = stumbles.into_iter();
        loop {
            // A new worker has only the entries; they went through the database.
            let text = serde_json::to_string(&stored).unwrap();
            let stored_again: Vec<OrderEntry> = serde_json::from_str(&text).unwrap();
            prop_assert_eq!(&stored_again, &stored);
            let order = Order::fold(&stored_again).unwrap();
            if order.next() == OrderStep::Over {
                prop_assert_eq!(order.issued.is_some(), !rehearsal);
                break;
            }
            let entry = match stumbles.next().flatten() {
                Some(failure) => OrderEntry::Failed { failure, why: "x".to_owned(), settings: None },
                None => done(order.next(), proven_before),
            };
            let mut live = order.clone();
            live.apply(&entry).unwrap();
            stored.push(entry);
            prop_assert_eq!(live, Order::fold(&stored).unwrap());
        }
    }

    #[test]
    fn nothing_is_taken_out_of_its_turn(cut in 0_usize..9, other in 0_usize..9) {
        let steps = [
            OrderStep::MakeKey, OrderStep::Place, OrderStep::Publish, OrderStep::Probe, OrderStep::Prove,
            OrderStep::Finalize, OrderStep::Download, OrderStep::Store, OrderStep::Announce,
        ];
        let mut order = Order::new(begun(false));
        for step in &steps[..cut] {
            order.apply(&done(*step, false)).unwrap();
        }
        prop_assert_eq!(order.next(), steps[cut]);
        prop_assert_eq!(order.apply(&done(steps[other], false)).is_ok(), other == cut);
    }
}

#[test]
fn some_failures_end_an_order_and_nothing_follows() {
    for (failure, over) in [
        (OrderFailure::Refused, true),
        (OrderFailure::Unproven, true),
        (OrderFailure::OrderLost, true),
        (OrderFailure::Unreachable, false),
        (OrderFailure::RateLimited { until: None }, false),
        (OrderFailure::PathBroken, false),
        (OrderFailure::Local, false),
    ] {
        let mut order = Order::new(begun(false));
        let entry = OrderEntry::Failed {
            failure,
            why: "x".to_owned(),
            settings: None,
        };
        order.apply(&entry).unwrap();
        assert_eq!(order.next() == OrderStep::Over, over, "{entry:?}");
        assert_eq!(order.apply(&entry).is_err(), over);
    }
    assert!(Order::fold(&[]).is_err());
    assert!(Order::fold(&[OrderEntry::Keyed]).is_err());
}

#[test]
fn challenges_are_answered_from_their_publication_until_the_authority_is_convinced() {
    let mut order = Order::new(begun(false));
    let mut answering = Vec::new();
    while order.next() != OrderStep::Over {
        if order.answers() {
            answering.push(order.next());
        }
        order.apply(&done(order.next(), false)).unwrap();
    }
    assert_eq!(answering, [OrderStep::Probe, OrderStep::Prove]);
}
