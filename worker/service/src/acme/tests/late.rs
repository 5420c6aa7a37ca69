//! An order that is resumed late must not replace a better certificate.

use std::time::Duration;

use jiff::Timestamp;
use rcgen::{CertificateParams, KeyPair};
use windlass_model::acme::{ChallengeProof, OrderEntry, OrderFailure};
use windlass_model::secrets::SecretText;

use super::authority::begun;
use super::fixture::AcmeFixture;
use crate::acme::{OrderResult, RenewalRequest};

/// Chain and key, valid from `ago` seconds ago and for `left` more.
fn certificate(ago: u64, left: u64) -> (String, SecretText) {
    let mut params = CertificateParams::new(vec!["blog.example.org".to_owned()]).unwrap();
    let now = std::time::SystemTime::now();
    params.not_before = (now - Duration::from_secs(ago)).into();
    params.not_after = (now + Duration::from_secs(left)).into();
    let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
    let own = params.self_signed(&key).unwrap();
    (own.pem(), SecretText::new(&key.serialize_pem()))
}

#[tokio::test]
async fn a_certificate_that_comes_late_does_not_take_the_place_of_a_better_one() {
    let world = AcmeFixture::new().await;
    let wanted = world.wanted("blog", &["blog.example.org"]);
    let orderer = world.orderer();
    let (chain, key) = certificate(86_400, 86_400);
    let good = orderer.files.put(&wanted.name, &chain, &key).unwrap();
    for (asked, stays) in [(RenewalRequest::No, true), (RenewalRequest::AtOnce, false)] {
        orderer
            .journal
            .request_renewal(&wanted.name, asked)
            .await
            .unwrap();
        let (chain, key) = certificate(360, 30);
        let mut open = orderer.journal.begin(begun(&wanted)).await.unwrap();
        let proofs: Vec<ChallengeProof> = Vec::new();
        let url = "https://ca.example.org/order/1".to_owned();
        for (entry, key) in [
            (OrderEntry::Keyed, Some(key)),
            (OrderEntry::Placed { url }, None),
            (OrderEntry::Published { proofs }, None),
            (OrderEntry::Ready, None),
            (OrderEntry::Finalized, None),
            (OrderEntry::Downloaded { chain }, None),
        ] {
            orderer
                .journal
                .append(&mut open, &entry, key)
                .await
                .unwrap();
        }
        let ran = world.run(&wanted).await;
        let in_use = orderer.files.leaf(&wanted.name).unwrap().unwrap();
        assert_eq!(in_use == good, stays, "{ran:?}");
        assert!(in_use.lifetime.until > Timestamp::now());
        let is_lost = matches!(ran, OrderResult::Failed { failure, .. } if failure == OrderFailure::OrderLost);
        assert_eq!(is_lost, stays);
    }
}
