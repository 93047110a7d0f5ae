//! What the rules assume about images and packages. Each fact has a source and a date; without one, it does not belong here.

use labrun_compose::base::{Base, Product};

/// Data that was true on a date.
pub(crate) struct Fact<T> {
    pub value: T,
    pub source: Source,
}

/// Where a fact is from. The reference page lists all of these.
pub(crate) struct Source {
    pub subject: &'static str,
    /// The date of the source.
    pub date: &'static str,
    pub url: &'static str,
}

/// An image that cannot be pulled: its name, its tag or `None` for all, and what to use instead.
type Withdrawn = (&'static str, Option<&'static str>, &'static str);

pub(crate) const WITHDRAWN: [Fact<Withdrawn>; 4] = [
    Fact {
        value: ("bitnami/zookeeper", None, "zookeeper"),
        source: Source {
            subject: "`bitnami/zookeeper` has no tags",
            date: "2025-09-02",
            url: "https://github.com/bitnami/containers/issues/85844",
        },
    },
    Fact {
        value: ("bitnami/etcd", None, "quay.io/coreos/etcd"),
        source: Source {
            subject: "`bitnami/etcd` has no tags",
            date: "2025-10-21",
            url: "https://github.com/docker/hub-feedback/issues/2500",
        },
    },
    Fact {
        value: ("consul", Some("latest"), "hashicorp/consul"),
        source: Source {
            subject: "`consul:latest` is deleted",
            date: "2023-06-27",
            url: "https://github.com/docker-library/official-images/pull/14949",
        },
    },
    Fact {
        value: ("centos", Some("latest"), "debian"),
        source: Source {
            subject: "`centos:latest` is deleted",
            date: "2025-03-21",
            url: "https://github.com/CentOS/sig-cloud-instance-images/issues/203",
        },
    },
];

/// The release of Debian or Ubuntu behind the tags that do not name one.
const RELEASES: Fact<&[(Product, &[&str], &str)]> = Fact {
    value: &[
        (Product::Postgres, &["10", "11"], "stretch"),
        (Product::Postgres, &["12"], "bookworm"),
        (Product::Postgres, &["13", "14", "15", "16", "17", "18", "19", "latest"], "trixie"),
        (Product::Debian, &["12"], "bookworm"),
        (Product::Debian, &["13", "latest"], "trixie"),
        (Product::Ubuntu, &["26.04", "latest"], "resolute"),
    ],
    source: Source {
        subject: "the distributions behind official tags, with the history",
        date: "2027-01-02",
        url: "https://github.com/docker-library/official-images/tree/1405595d2f/library",
    },
};

pub(crate) const LATEST_HAPROXY: Fact<(u32, u32)> = Fact {
    value: (3, 5),
    source: Source {
        subject: "`haproxy:latest` is 3.5",
        date: "2027-01-02",
        url: "https://github.com/docker-library/official-images/blob/1405595d2f/library/haproxy",
    },
};

pub(crate) const LAST_BITNAMI_ETCD: Fact<(u32, u32)> = Fact {
    value: (3, 6),
    source: Source {
        subject: "Bitnami's images of etcd had reached 3.6 when they were moved",
        date: "2025-09-10",
        url: "https://github.com/insight-platform/Savant/issues/1062",
    },
};

/// The first version of the image `postgres` that refuses a volume at this path.
pub(crate) const FORMER_DATA_PATH: Fact<(u32, &str)> = Fact {
    value: (18, "/var/lib/postgresql/data"),
    source: Source {
        subject: "`postgres:18` refuses a volume at `/var/lib/postgresql/data`",
        date: "2026-04-21",
        url: "https://github.com/docker-library/postgres/pull/1409",
    },
};

/// The releases for which a repository in the images of PostgreSQL has no packages.
pub(crate) const ARCHIVED: [Fact<&str>; 3] = [
    Fact {
        value: "bullseye",
        source: Source {
            subject: "the security updates for Debian 11 have expired",
            date: "2026-09-10",
            url: "https://github.com/mondoohq/installer/pull/767",
        },
    },
    Fact {
        value: "stretch",
        source: Source {
            subject: "PostgreSQL's packages for Debian 9 are archived",
            date: "2022-11-21",
            url: "https://github.com/ddev/ddev/issues/4391",
        },
    },
    Fact {
        value: "buster",
        source: Source {
            subject: "PostgreSQL's packages for Debian 10 are archived",
            date: "2024-09-27",
            url: "https://github.com/Tecnativa/doodba/pull/623",
        },
    },
];

pub(crate) const WITHOUT_APT_KEY: [Fact<&str>; 2] = [
    Fact {
        value: "trixie",
        source: Source {
            subject: "Debian 13 has no `apt-key`",
            date: "2025-09-22",
            url: "https://github.com/lueschem/edi/issues/91",
        },
    },
    Fact {
        value: "resolute",
        source: Source {
            subject: "Ubuntu 26.04 has no `apt-key`",
            date: "2026-07-24",
            url: "https://github.com/ubuntu/ubuntu-release-notes/blob/1e28898/docs/26.04/summary-for-lts-users.md",
        },
    },
];

pub(crate) const MANAGED_PYTHON: Fact<[&str; 2]> = Fact {
    value: ["bookworm", "trixie"],
    source: Source {
        subject: "since Debian 12, pip does not change the system's Python",
        date: "2023-07-21",
        url: "https://github.com/patroni/patroni/pull/2770",
    },
};

/// The folder that has `VERSION/bin` in the images of PostgreSQL on Debian.
pub(crate) const POSTGRES_PROGRAMS: Fact<&str> = Fact {
    value: "/usr/lib/postgresql",
    source: Source {
        subject: "`postgres` starts as root, and has one version and no Patroni",
        date: "2026-02-26",
        url: "https://github.com/docker-library/postgres/tree/6edb0a8c4d",
    },
};

/// The beginnings of the variables without which Spilo starts an etcd of its own.
pub(crate) const SPILO_STORES: Fact<&[&str]> = Fact {
    value: &["ETCD_SRV", "ETCD_DISCOVERY", "ETCD3_", "CONSUL_", "EXHIBITOR_", "ZOOKEEPER_", "KUBERNETES_"],
    source: Source {
        subject: "Spilo drops Patroni's variables, and starts its own etcd by default",
        date: "2025-08-06",
        url: "https://github.com/zalando/spilo/tree/7cb50bd/postgres-appliance",
    },
};

/// The variables of an image of ZooKeeper.
pub(crate) struct ZookeeperImage {
    pub name: &'static str,
    pub id: &'static str,
    pub servers: &'static str,
    /// It does not start without one of these.
    pub required: &'static [&'static str],
}

pub(crate) const ZOOKEEPER_IMAGES: [Fact<ZookeeperImage>; 2] = [
    Fact {
        value: ZookeeperImage { name: "zookeeper", id: "ZOO_MY_ID", servers: "ZOO_SERVERS", required: &[] },
        source: Source {
            subject: "the variables of `zookeeper`",
            date: "2026-02-23",
            url: "https://github.com/31z4/zookeeper-docker/tree/52a8364",
        },
    },
    Fact {
        value: ZookeeperImage {
            name: "confluentinc/cp-zookeeper",
            id: "ZOOKEEPER_SERVER_ID",
            servers: "ZOOKEEPER_SERVERS",
            required: &["ZOOKEEPER_CLIENT_PORT", "ZOOKEEPER_SECURE_CLIENT_PORT"],
        },
        source: Source {
            subject: "the variables of `confluentinc/cp-zookeeper`",
            date: "2025-02-19",
            url: "https://github.com/confluentinc/kafka-images/tree/326ef4263/zookeeper",
        },
    },
];

pub(crate) fn sources() -> impl Iterator<Item = Source> {
    let single = [
        RELEASES.source,
        LATEST_HAPROXY.source,
        LAST_BITNAMI_ETCD.source,
        MANAGED_PYTHON.source,
        POSTGRES_PROGRAMS.source,
        FORMER_DATA_PATH.source,
        SPILO_STORES.source,
    ];
    single
        .into_iter()
        .chain(WITHDRAWN.map(|fact| fact.source))
        .chain(ARCHIVED.map(|fact| fact.source))
        .chain(WITHOUT_APT_KEY.map(|fact| fact.source))
        .chain(ZOOKEEPER_IMAGES.map(|fact| fact.source))
}

/// Whether an official image is known to be this release of Debian or Ubuntu.
pub(crate) fn is_release(base: &Base, name: &str) -> bool {
    let tag = base.tag.trim_end_matches("-slim");
    tag.contains(name)
        || RELEASES
            .value
            .iter()
            .any(|(product, tags, release)| *product == base.product && tags.contains(&tag) && *release == name)
}
