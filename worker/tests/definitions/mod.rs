//! Sites and forwards as owners write them: what the real programs say of the rendered files, and
//! what a started HAProxy answers.

#[cfg(test)]
mod app;
#[cfg(test)]
mod caa;
#[cfg(test)]
mod carriers;
#[cfg(test)]
mod component_rules;
#[cfg(test)]
mod compose;
#[cfg(test)]
mod copies;
#[cfg(test)]
mod devices;
#[cfg(test)]
mod dns_data;
#[cfg(test)]
mod edge;
#[cfg(test)]
mod effects;
#[cfg(test)]
mod failover;
#[cfg(test)]
mod fixture;
#[cfg(test)]
mod gates;
#[cfg(test)]
mod generated;
#[cfg(test)]
mod host_names;
#[cfg(test)]
mod import;
#[cfg(test)]
mod kinds;
#[cfg(test)]
mod lockouts;
mod mistakes;
#[cfg(test)]
mod networks;
#[cfg(test)]
mod once_first;
#[cfg(test)]
mod recipes;
#[cfg(test)]
mod repeated_steps;
#[cfg(test)]
mod stack_changes;
#[cfg(test)]
mod tasks;
#[cfg(test)]
mod together;
#[cfg(test)]
mod topologies;
#[cfg(test)]
mod traffic;
#[cfg(test)]
mod variables;
#[cfg(test)]
mod visitors;
