//! Removes images. One that is still needed stays, so there are no errors.

use bollard::query_parameters::{ListImagesOptionsBuilder, PruneImagesOptionsBuilder, RemoveImageOptionsBuilder};

use crate::Engine;

impl Engine {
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
