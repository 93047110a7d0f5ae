pub(crate) mod patroni_missing;
pub(crate) mod proxy_missing;
pub(crate) mod service_missing;
pub(crate) mod store_missing;
pub(crate) mod too_few_nodes;
