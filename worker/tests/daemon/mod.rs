//! The worker and its environment: processes, signals, sockets, a real sshd.

#[cfg(test)]
mod buttons;
#[cfg(test)]
mod fixture;
#[cfg(test)]
mod following;
#[cfg(test)]
mod git_https;
#[cfg(test)]
mod git_ssh;
#[cfg(test)]
mod keys;
#[cfg(test)]
mod large;
#[cfg(test)]
mod monitoring;
#[cfg(test)]
mod notify;
#[cfg(test)]
mod privacy;
#[cfg(test)]
mod process;
#[cfg(test)]
mod proxy;
#[cfg(test)]
mod routes;
