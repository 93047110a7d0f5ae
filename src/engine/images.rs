//! Imports and removes images. One that is still needed stays, so a removal has no errors.

use bollard::body_full;
use bollard::query_parameters::{
    CreateImageOptionsBuilder, ListImagesOptionsBuilder, PruneImagesOptionsBuilder, RemoveImageOptionsBuilder,
};
use futures_util::TryStreamExt;
use labrun_locale::text;

use crate::{Engine, EngineError};

impl Engine {
    /// Creates an image that has only the files of an archive.
    pub async fn import(&self, name: &str, archive: bytes::Bytes) -> Result<(), EngineError> {
        self.import_with(name, archive, Vec::new()).await
    }

    /// The same with the name and the value of a label.
    pub async fn import_with_label(
        &self,
        name: &str,
        archive: bytes::Bytes,
        (label, value): (&str, &str),
    ) -> Result<(), EngineError> {
        let value = value.replace('\\', "\\\\").replace('"', "\\\"").replace('$', "\\$");
        self.import_with(name, archive, vec![format!("LABEL {label}=\"{value}\"")]).await
    }

    async fn import_with(&self, name: &str, archive: bytes::Bytes, changes: Vec<String>) -> Result<(), EngineError> {
        let options = CreateImageOptionsBuilder::new().from_src("-").repo(name).changes(changes).build();
        let answers = self.docker.create_image(Some(options), Some(body_full(archive)), None);
        let imported = answers.try_collect::<Vec<_>>().await;
        imported.map(drop).map_err(self.failed(text!("загрузить {name}", "import {name}")))
    }

    /// Removes the images with this label that newer builds have replaced.
    pub async fn remove_replaced_images(&self, label: &str) {
        let filters = [("label", vec![label]), ("dangling", vec!["true"])];
        let options = PruneImagesOptionsBuilder::new().filters(&filters.into()).build();
        let _ = self.docker.prune_images(Some(options)).await;
    }

    /// Removes the images whose names begin so. An identical image with another name stays.
    pub async fn remove_images(&self, start: &str) {
        let filters = [("reference", vec![format!("{start}*")])];
        let options = ListImagesOptionsBuilder::new().filters(&filters.into()).build();
        let Ok(images) = self.docker.list_images(Some(options)).await else { return };
        for name in images.iter().flat_map(|image| &image.repo_tags).filter(|name| name.contains(start)) {
            let options = RemoveImageOptionsBuilder::new().force(true).build();
            let _ = self.docker.remove_image(name, Some(options), None).await;
        }
    }
}
