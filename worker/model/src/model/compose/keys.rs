//! Every key of the Compose specification, and what becomes of it. Keys are separated by spaces.

pub(super) struct Keys {
    /// Honoured or translated.
    pub(super) read: &'static str,
    /// Without effect here, and nothing behaves otherwise for it.
    pub(super) idle: &'static str,
    /// Without effect, with what is lost: a warning.
    pub(super) lost: &'static [(&'static str, &'static str)],
    /// Refused, with what to do after removing the key.
    pub(super) refused: &'static [(&'static str, &'static str)],
}

const fn only(read: &'static str) -> Keys {
    Keys {
        read,
        idle: "",
        lost: &[],
        refused: &[],
    }
}

const NO_HARDWARE: &str =
    "Swarm passes no devices to a service; run what needs one from a component of your own";
const NO_MODELS: &str = "run the model server as a service with an `image`";
const BY_NAME: &str = "Swarm chooses the addresses; services reach each other by name";

pub(super) const TOP: Keys = Keys {
    read: "services networks volumes configs secrets x-database x-follow x-secrets x-node x-stopped",
    idle: "version name",
    lost: &[],
    refused: &[
        (
            "include",
            "copy the services into this file, or make each file a stack",
        ),
        ("models", NO_MODELS),
    ],
};

pub(super) const SERVICE: Keys = Keys {
    read: "build cap_add cap_drop command configs container_name cpus depends_on deploy dns dns_opt dns_search \
           entrypoint env_file environment extends extra_hosts group_add healthcheck hostname image init \
           label_file labels links logging mem_limit mem_reservation network_mode networks pids_limit ports \
           profiles pull_policy read_only restart scale secrets security_opt shm_size stdin_open stop_grace_period \
           stop_signal sysctls tmpfs tty ulimits user volumes working_dir x-follow x-node x-schedule x-stopped",
    idle: "annotations attach develop expose isolation pull_refresh_after",
    lost: &[
        (
            "cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpuset",
            "only `cpus` limits processor time",
        ),
        (
            "mem_swappiness memswap_limit oom_kill_disable oom_score_adj",
            "only `mem_limit` and `mem_reservation` govern memory",
        ),
        ("blkio_config storage_opt", "disk use is not limited"),
        ("cgroup_parent", "Docker's default control group is used"),
        ("domainname", "write the full name in `hostname`"),
        ("platform", "each node pulls the image for its processor"),
    ],
    refused: &[
        ("devices device_cgroup_rules gpus", NO_HARDWARE),
        (
            "privileged",
            "list the capabilities that it needs in `cap_add`",
        ),
        (
            "cgroup ipc pid userns_mode uts",
            "a Swarm service cannot share these namespaces",
        ),
        (
            "credential_spec runtime",
            "services run with the node's default runtime",
        ),
        ("mac_address", BY_NAME),
        (
            "external_links",
            "give both stacks a network with the same `name`",
        ),
        ("volumes_from", "list the same `volumes` in both services"),
        (
            "post_start pre_start pre_stop",
            "run the commands from `entrypoint`, or as a job",
        ),
        ("models provider", NO_MODELS),
        (
            "use_api_socket",
            "mount `/var/run/docker.sock` in `volumes`",
        ),
    ],
};

pub(super) const BUILD: Keys = Keys {
    read: "args context dockerfile dockerfile_inline extra_hosts labels network no_cache pull secrets target",
    idle: "isolation provenance sbom tags",
    lost: &[
        (
            "cache_from cache_to no_cache_filter",
            "the node that builds keeps the cache",
        ),
        (
            "platforms",
            "the image is built for each processor of its nodes",
        ),
        ("shm_size ulimits", "builds have Docker's defaults"),
    ],
    refused: &[
        (
            "additional_contexts",
            "use one context, and stages of one Dockerfile",
        ),
        ("entitlements privileged", "builds run without privileges"),
        (
            "ssh",
            "pass the key in `secrets`; `GIT_SSH_KEY` also fetches the context",
        ),
    ],
};

pub(super) const DEPLOY: Keys = Keys {
    read: "mode replicas placement resources restart_policy labels",
    idle: "update_config rollback_config",
    lost: &[("endpoint_mode", "Windlass chooses how names resolve")],
    refused: &[],
};

pub(super) const PLACEMENT: Keys = Keys {
    lost: &[(
        "preferences max_replicas_per_node",
        "Swarm spreads replicas evenly over the nodes",
    )],
    ..only("constraints")
};

pub(super) const RESOURCES: Keys = only("limits reservations");
pub(super) const LIMITS: Keys = only("cpus memory pids");
pub(super) const RESERVATIONS: Keys = Keys {
    refused: &[("devices generic_resources", NO_HARDWARE)],
    ..only("cpus memory")
};

pub(super) const RESTART_POLICY: Keys = Keys {
    idle: "delay window",
    lost: &[("max_attempts", "a service is restarted without limit")],
    ..only("condition")
};

pub(super) const HEALTHCHECK: Keys = Keys {
    idle: "start_interval",
    ..only("test interval timeout retries start_period disable")
};

pub(super) const DEPENDENCY: Keys = Keys {
    lost: &[("restart", "a service is replaced only when it changes")],
    ..only("condition required")
};

pub(super) const ENV_FILE: Keys = only("path required format");
pub(super) const EXTENDS: Keys = Keys {
    refused: &[("file", "copy that service into this file")],
    ..only("service")
};
pub(super) const LOGGING: Keys = only("driver options");
pub(super) const ULIMIT: Keys = only("soft hard");

pub(super) const PORT: Keys = Keys {
    idle: "name app_protocol mode",
    ..only("target published protocol host_ip")
};

pub(super) const MOUNT: Keys = Keys {
    idle: "consistency",
    refused: &[("image", "copy the files into the service's image")],
    ..only("type source target read_only bind volume tmpfs")
};

pub(super) const BIND: Keys = Keys {
    idle: "selinux",
    lost: &[(
        "propagation recursive",
        "what the node mounts there later is not visible in the container",
    )],
    ..only("create_host_path")
};

pub(super) const VOLUME_MOUNT: Keys = Keys {
    idle: "labels",
    refused: &[("subpath", "give that folder a volume of its own")],
    ..only("nocopy")
};

pub(super) const TMPFS: Keys = only("size mode");

pub(super) const VOLUME: Keys = Keys {
    idle: "labels",
    ..only("name external driver driver_opts x-shared x-node")
};

pub(super) const NETWORK: Keys = Keys {
    read: "name external internal driver",
    idle: "attachable labels enable_ipv4",
    lost: &[
        ("enable_ipv6", "the network has IPv4 only"),
        ("driver_opts", "it is an overlay network within the mesh"),
        ("ipam", BY_NAME),
    ],
    refused: &[],
};

pub(super) const ATTACHMENT: Keys = Keys {
    read: "aliases",
    idle: "priority",
    lost: &[(
        "driver_opts gw_priority interface_name",
        "Swarm sets up the interfaces",
    )],
    refused: &[(
        "ipv4_address ipv6_address link_local_ips mac_address",
        BY_NAME,
    )],
};

pub(super) const FILE_SOURCE: Keys = Keys {
    idle: "labels",
    refused: &[(
        "driver driver_opts template_driver",
        "write `content` with variables instead",
    )],
    ..only("file content environment external name")
};

pub(super) const FILE_MOUNT: Keys = only("source target uid gid mode");

/// Windlass's own keys.
pub(super) const EXTENSIONS: [&str; 5] = [
    "x-database",
    "x-node",
    "x-schedule",
    "x-secrets",
    "x-shared",
];

pub(super) fn has(list: &str, key: &str) -> bool {
    list.split_whitespace().any(|listed| listed == key)
}

impl Keys {
    pub(super) fn names(&self) -> impl Iterator<Item = &'static str> {
        let explained = self.lost.iter().chain(self.refused).map(|(keys, _)| *keys);
        let lists = [self.read, self.idle].into_iter().chain(explained);
        lists.flat_map(str::split_whitespace)
    }
}
