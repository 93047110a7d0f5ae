//! Keeps the text of the files that Git ignores out of the mistakes, which get into feedback and reports.

use std::path::Path;

use labrun_compose::Submission;
use labrun_compose::files::GitRules;
use labrun_lab::{Text, text};
use labrun_record::secrets::mask_text;
use labrun_topology::secrets::PrivateWords;

use crate::mark::Mistake;

/// What Git ignores in a project.
pub struct Ignored {
    git: GitRules,
    pub words: PrivateWords,
}

impl Ignored {
    /// `submission` was read from `dir`.
    pub fn of(dir: &Path, submission: &Submission) -> Ignored {
        let git = GitRules::of(dir);
        let files = submission.files().chain(submission.folder.texts.values());
        let words = PrivateWords::of(files.map(|file| (file.text.as_str(), git.ignores(&file.name))));
        Ignored { git, words }
    }

    /// A mistake in such a file keeps only its place and its code: its advice can be the corrected lines. Any other mistake
    /// can name a value of such a file.
    pub fn remove_from(&self, mistake: &mut Mistake) {
        if mistake.file.as_ref().is_some_and(|path| self.git.ignores(path)) {
            mistake.excerpt.clear();
            mistake.message = text!(
                "Git игнорирует этот файл, поэтому подробностей здесь нет",
                "Git ignores this file, so the details are left out"
            );
            mistake.help = Some(text!("их показывает `labrun lint`", "`labrun lint` shows them"));
            return;
        }
        for text in mistake.help.iter_mut().chain([&mut mistake.message]) {
            self.mask(text);
        }
    }

    /// Whether Git ignores a file from which the settings of the project come.
    pub fn has_settings(&self, submission: &Submission) -> bool {
        let of_members = submission.members.iter().map(|member| &member.file.name);
        let of_proxies = submission.proxies.iter().map(|(proxy, _)| &proxy.file.name);
        of_members.chain(of_proxies).chain(&submission.project.parts).any(|path| self.git.ignores(path))
    }

    pub fn mask(&self, text: &mut Text) {
        mask_text(text, &|text| self.words.mask(text));
    }
}
