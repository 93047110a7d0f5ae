use labrun_compose::member::Member;
use labrun_lab::design::rules::lease::Lease;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};

pub(crate) const RULE: Rule = Rule {
    name: "lease-timing",
    code: Code::LeaseTiming,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "`ttl`, the length of the leader's lease, must be at least 20 seconds, and at least `loop_wait` + 2 × \
             `retry_timeout`. Otherwise Patroni adjusts these settings, so a failover does not take the time that you \
             would expect from the file.",
        ru: "`ttl`, срок аренды лидера, должен быть не меньше 20 секунд и не меньше `loop_wait` + 2 × \
             `retry_timeout`. Иначе Patroni меняет эти настройки, и переключение занимает не то время, которого можно \
             ожидать по файлу.",
    },
    example: Example { file: "patroni.yml", wrong: "ttl: 10", right: "ttl: 20", setup: &[] },
    check: |context| context.each_node(check),
};

fn check(_: &Context, member: &Member) -> Option<Problem> {
    let mut seconds = [None; 3];
    for (key, value) in Lease::KEYS.into_iter().zip(&mut seconds) {
        if let Some(text) = member.text(&["bootstrap", "dcs", key]) {
            *value = Some(text.parse().ok()?);
        }
    }
    let (key, defect) = Lease::written(seconds).defects().into_iter().next()?;
    Some(Problem::new(defect.reason).on(&member.file, member.place(&["bootstrap", "dcs", key])).advice(defect.remedy))
}
