//! Real workers that share one cluster of real machines through a real RabbitMQ.

mod buttons;
mod chaos;
mod compared;
mod fixture;
mod forge;
mod gate;
mod newer;
mod ordering;
mod orders;
mod pull_requests;
mod stopped;
mod worker;
