//! The arguments of `windlass component`.

use anyhow::ensure;
use clap::Subcommand;
use windlass_model::ids::NodeName;
use windlass_operations::copies::update::GivenBases;

#[derive(Debug, Clone, Subcommand)]
pub(crate) enum ComponentCommand {
    /// Lists each component as current, outdated, newer, yours or available, with the fixes that it lacks.
    List,
    /// Adds components, with those that they need: to the pin if cluster.yaml has one, and else as copies.
    Add {
        /// As `windlass component list` shows them.
        #[arg(required = true, value_name = "NAME")]
        names: Vec<String>,
        /// Also give these nodes the components' roles, and generate the secrets.
        #[arg(long, value_name = "NODES", value_delimiter = ',')]
        on: Vec<NodeName>,
    },
    /// Shows your changes to the copies, or with --new what an update brings.
    Diff {
        /// Components (default: all).
        #[arg(value_name = "NAME")]
        names: Vec<String>,
        /// Show Windlass' changes since the copy was made, instead of yours.
        #[arg(long)]
        new: bool,
    },
    /// Moves the pin to this program's components, and merges them into your copies, keeping your changes; commits nothing.
    ///
    /// Conflicts get Git's markers, and the exit code is 1. `windlass check` refuses files with markers.
    Update {
        /// Components (default: all).
        #[arg(value_name = "NAME")]
        names: Vec<String>,
        /// The release that a copy began as, or a Git revision in which it was unchanged; may be given again.
        ///
        /// Without NAME= it applies to the copies whose base is not known.
        #[arg(long, value_name = "[NAME=]BASE")]
        base: Vec<String>,
    },
    /// Prints a component's files.
    Show {
        /// As `windlass component list` shows it.
        name: String,
        /// Print only this file, such as component.yaml.
        file: Option<String>,
    },
    /// Copies pinned components to components/, where you can edit them; changes no node.
    Eject {
        /// Pinned components.
        #[arg(required = true, value_name = "NAME")]
        names: Vec<String>,
    },
    /// Replaces unmodified copies with a pin in cluster.yaml; changes no node.
    Pin {
        /// Components (default: all).
        #[arg(value_name = "NAME")]
        names: Vec<String>,
    },
}

pub(super) fn bases(options: &[String]) -> anyhow::Result<GivenBases> {
    let mut bases = GivenBases::default();
    for option in options {
        let earlier = match option.split_once('=') {
            Some((name, base)) => bases.by_name.insert(name.to_owned(), base.to_owned()),
            None => bases.fallback.replace(option.clone()),
        };
        ensure!(
            earlier.is_none(),
            "`--base {option}` contradicts an earlier one; give one `--base NAME=BASE` for each component"
        );
    }
    Ok(bases)
}
