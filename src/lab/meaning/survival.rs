//! Validates the options of the steps `survival` and `targets`, and warns of losses that will be fatal and of targets
//! that will be missed.

use super::Meaning;
use crate::design::{Design, UnreachableTarget, refused_standbys};
use crate::diagnostic::{Code, listed};
use crate::model::{LossFault, OptionError, StepAction, SurvivalOptions, Topology};
use crate::places::Group;
use crate::valid::Check;
use crate::{Text, text};

impl Meaning<'_> {
    /// `path` is that of the check's use.
    pub(super) fn survival_and_targets(&mut self, check: &Check, topology: &Topology, path: &[&str]) {
        for step in &check.check.steps {
            let checked = match &step.action {
                StepAction::Targets(step) => step.targets(&check.known_values()).map(drop),
                StepAction::Survival(step) if !topology.is_plain() => {
                    step.options(&check.known_values()).and_then(|options| self.survival(&options, topology, path))
                }
                _ => Ok(()),
            };
            if let Err(OptionError::Invalid { option, message }) = checked {
                let place = self.value(&[path, &["with", option]].concat());
                self.error(Code::UnknownValue, message, place);
            }
        }
    }

    fn survival(&mut self, options: &SurvivalOptions, topology: &Topology, path: &[&str]) -> Result<(), OptionError> {
        let groups = topology.groups();
        options.check_names(&groups)?;
        if options.faults().contains(&LossFault::Isolate) {
            self.require_access_rules(topology);
        }

        self.unknown_groups("tolerate", &options.tolerated, &groups, path);
        self.unknown_groups("tolerate_reads", &options.tolerated_for_reads, &groups, path);

        let design = Design::new(topology, None);
        for group in groups.iter().filter(|group| options.selects(group) && !options.tolerated.contains(&group.name)) {
            self.fatal_loss(&design, group);
        }

        let selected: Vec<&Group> = groups.iter().filter(|group| options.selects(group)).collect();
        for UnreachableTarget { option, reason, remedy } in design.unreachable_targets(options, &selected) {
            let message = text!(
                "с этими настройками `{option}` недостижим: {reason}",
                "these settings cannot meet `{option}`: {reason}"
            );
            let place = self.value(&[path, &["with", option]].concat());
            self.warning(Code::UnreachableTarget, message, place).with_help(remedy);
        }

        for member in design.possible_leaders().filter(|member| member.refuses_standbys && design.members.len() > 1) {
            let (reason, remedy) = refused_standbys(&member.node);
            let place = self.setting_of(&member.node, &["postgresql", "pg_hba"]);
            self.warning(Code::CannotPass, reason, place).with_help(remedy);
        }
        Ok(())
    }

    fn unknown_groups(&mut self, option: &str, names: &[String], groups: &[Group], path: &[&str]) {
        for name in names.iter().filter(|name| groups.iter().all(|group| group.name != **name)) {
            let message = text!(
                "в `{option}` указано `{name}`, но такого хоста или зоны нет",
                "`{option}` lists `{name}`, which is no host or zone"
            );
            let known = listed(groups.iter().map(|group| group.name.as_str()));
            let place = self.value(&[path, &["use"]].concat());
            self.warning(Code::UnknownName, message, place).with_help(text!("есть: {known}", "there are {known}"));
        }
    }

    fn fatal_loss(&mut self, design: &Design, group: &Group) {
        let flaws = design.predicted_flaws(group);
        if flaws.is_empty() {
            return;
        }
        let Some(first_node) = group.nodes.first() else { return };

        let (reasons, remedies): (Vec<_>, Vec<_>) = flaws.into_iter().map(|it| (it.reason, it.remedy)).unzip();
        let message = text!(
            "если откажет {}, запись остановится: {}",
            "the loss of {} stops writes: {}",
            group.title(),
            Text::join(&reasons, "; ")
        );
        let place = self.value(&["topology", "nodes", first_node, group.kind.key()]);
        self.warning(Code::FatalLoss, message, place).with_help(text!(
            "{}. Если это допустимо, укажите `{}` в параметре `tolerate`",
            "{}. If you accept this, list `{}` in the parameter `tolerate`",
            Text::join(&remedies, "; "),
            group.name
        ));
    }
}
