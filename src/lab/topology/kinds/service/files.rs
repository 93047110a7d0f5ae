//! The `files` of a node of another kind. They have the same forms, values and limits as those of a service.

use indexmap::IndexMap;
use serde_json::json;

use super::templates::Templates;
use super::{ServiceFile, ServiceNode, in_project};
use crate::kinds::{ConfigFile, LocalFolders, NodeKind, Site, TemplateError};

pub struct NodeFiles<'a> {
    site: &'a Site<'a>,
    name: &'a str,
    service: ServiceNode,
}

impl<'a> NodeFiles<'a> {
    pub fn new(site: &'a Site<'a>, name: &'a str, files: &IndexMap<String, ServiceFile>) -> Self {
        NodeFiles { site, name, service: ServiceNode { files: files.clone(), ..ServiceNode::default() } }
    }

    /// The values for templates describe all nodes, so they are built only for a node that has files.
    fn is_empty(&self) -> bool {
        self.service.files.is_empty()
    }

    pub fn local(&self, folders: LocalFolders<'_>) -> Result<Vec<ConfigFile>, TemplateError> {
        if self.is_empty() {
            return Ok(Vec::new());
        }
        Templates::new(self.site, self.name, &self.service, Some(folders)).files(&self.service)
    }

    /// The files of the compose project, each with its path in a container that works in `folder`.
    pub fn mounts(&self, folder: &str) -> Result<Vec<(ConfigFile, String)>, TemplateError> {
        if self.is_empty() {
            return Ok(Vec::new());
        }
        let mut templates = Templates::new(self.site, self.name, &self.service, None);
        templates.private["node"]["dir"] = json!(folder);
        templates.private["node"]["certificates"] = json!(format!("{folder}/certificates"));
        let mount = |file: ConfigFile| {
            let at = format!("{folder}/{}", file.path);
            (ConfigFile { path: in_project(self.name, &file.path), ..file }, at)
        };
        Ok(templates.files(&self.service)?.into_iter().map(mount).collect())
    }

    /// Their paths in the compose project.
    pub fn in_project(&self) -> Vec<String> {
        let sources = self.service.sources(self.site.library).unwrap_or_default();
        sources.into_iter().map(|(path, _)| in_project(self.name, &path)).collect()
    }

    pub fn secrets(&self, folders: Option<LocalFolders<'_>>) -> Vec<String> {
        if self.is_empty() { Vec::new() } else { self.service.secrets(self.site, self.name, folders) }
    }
}
