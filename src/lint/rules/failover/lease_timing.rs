use labrun_compose::member::Member;
use labrun_lab::diagnostic::Code;

use crate::context::Context;
use crate::finding::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_lab::text;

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

const DYNAMIC: [&str; 2] = ["bootstrap", "dcs"];

fn check(_: &Context, member: &Member) -> Option<Problem> {
    let seconds = |key: &str, unless: u64| match member.text(&[DYNAMIC[0], DYNAMIC[1], key]) {
        Some(text) => text.parse().ok(),
        None => Some(unless),
    };
    let (ttl, loop_wait, retry) = (seconds("ttl", 30)?, seconds("loop_wait", 10)?, seconds("retry_timeout", 10)?);
    for (key, value, least) in [("ttl", ttl, 20), ("retry_timeout", retry, 3), ("loop_wait", loop_wait, 1)] {
        if value < least {
            let message =
                text!("Patroni увеличит {key} с {value} до {least}", "Patroni raises {key} from {value} to {least}");
            let help = text!(
                "наименьшие значения: ttl 20, retry_timeout 3 и loop_wait 1",
                "the smallest values are 20 for ttl, 3 for retry_timeout and 1 for loop_wait"
            );
            let place = member.place(&[DYNAMIC[0], DYNAMIC[1], key]);
            return Some(Problem::new(message).on(&member.file, place).advice(help));
        }
    }
    let needed = loop_wait.saturating_add(retry.saturating_mul(2));
    (ttl < needed).then(|| {
        let message = text!(
            "ttl {ttl} меньше, чем loop_wait {loop_wait} + 2 x retry_timeout {retry} = {needed}",
            "ttl {ttl} is less than loop_wait {loop_wait} + 2 x retry_timeout {retry} = {needed}"
        );
        let set = ["ttl", "retry_timeout", "loop_wait"]
            .iter()
            .find(|key| member.tree.find(&[DYNAMIC[0], DYNAMIC[1], key]).is_some());
        let place = member.place(&[DYNAMIC[0], DYNAMIC[1], set.unwrap_or(&"ttl")]);
        Problem::new(message).on(&member.file, place).advice(text!(
            "увеличьте ttl, иначе Patroni уменьшит две другие настройки",
            "raise ttl, or Patroni reduces the other two settings"
        ))
    })
}
