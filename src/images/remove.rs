//! Removes the images that labrun built, and no others.

use bollard::query_parameters::RemoveImageOptionsBuilder;

use super::list::{Known, known};
use super::{BASE, ImageError, Names, STAND_INS, scratch};
use labrun_engine::{Engine, EngineError};
use labrun_lab::text;

/// Removes all replacements, then the base image, and returns the names of the removed ones. An image that a container
/// uses is kept and causes an error.
pub async fn remove(engine: &Engine, names: &Names) -> Result<Vec<String>, ImageError> {
    let _turn = scratch::turn(|| ()).await?;
    let mut removed = Vec::new();
    let mut all = vec![names.clone()];
    // Without a prefix of the user, those with the official names are meant, too.
    if Names::of_user().is_none() {
        all.push(Names::official());
    }
    let replacements = all.iter().flat_map(|names| STAND_INS.iter().map(move |one| (names, one.image)));
    for (names, image) in replacements.chain([(names, BASE)]) {
        if !matches!(known(engine, names, image).await?, Known::Ours { .. }) {
            continue;
        }
        let image = &names.of(image);
        let options = RemoveImageOptionsBuilder::new().force(false).noprune(false).build();
        let answer = engine.docker().remove_image(image, Some(options), None).await;
        match answer.map_err(engine.failed(text!("удалить образ {image}", "remove the image {image}"))) {
            Ok(_) => removed.push(image.to_owned()),
            Err(EngineError::Refused { status: 409, why, .. }) => {
                return Err(ImageError::InUse { image: image.to_owned(), why });
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(removed)
}
