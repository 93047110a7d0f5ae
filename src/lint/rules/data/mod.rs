pub(crate) mod data_in_host_folder;
pub(crate) mod data_without_volume;
pub(crate) mod former_data_path;
pub(crate) mod shared_data_directory;
