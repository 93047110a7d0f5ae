//! Validates the certificates of a lab.

use super::Meaning;
use crate::diagnostic::Code;
use crate::model::{Certificate, Topology};
use crate::text;

/// The largest number of certificates. Each one needs a key for every node.
const MOST: usize = 16;

impl Meaning<'_> {
    pub(super) fn certificates(&mut self, topology: &Topology) {
        if topology.certificates.len() > MOST {
            let place = self.key(&["topology", "certificates"]);
            let message =
                text!("сертификатов может быть не больше {MOST}", "a lab can have at most {MOST} certificates");
            self.error(Code::UnknownValue, message, place);
            return;
        }
        for (name, certificate) in &topology.certificates {
            let place = self.key(&["topology", "certificates", name]);
            // The name becomes that of a file.
            self.id(name, place.clone());
            if name == Certificate::AUTHORITY {
                let message = text!(
                    "имя `{name}` занято сертификатом удостоверяющего центра",
                    "the name `{name}` is reserved for the certificate authority"
                );
                self.error(Code::BadName, message, place)
                    .with_help(text!("выберите другое имя", "choose another name"));
            }
            if let Some(host) = certificate.hosts.iter().find(|host| !is_host(host)) {
                let place = self.value(&["topology", "certificates", name, "hosts"]);
                let message = text!("`{host}` — не имя хоста и не адрес", "`{host}` is not a host name or an address");
                self.error(Code::BadName, message, place);
            }
        }
    }
}

fn is_host(text: &str) -> bool {
    (1..=253).contains(&text.len()) && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:*".contains(c))
}

#[cfg(test)]
mod tests {
    use crate::meaning::tests::errors_after;

    #[test]
    fn certificates_that_cannot_be_created_are_reported() {
        let errors = |more: &str| errors_after("tls", "  certificates:\n", &format!("  certificates:\n    {more}\n"));
        assert_eq!(errors("other: {days: -5, hosts: ['*.example.org', '::1']}"), "");
        let many: Vec<_> = (0..16).map(|number| format!("c{number}: {{days: 1}}")).collect();
        for (more, expected) in [
            ("ca: {days: 1}", "reserved"),
            ("../x: {days: 1}", "`../x`"),
            ("x: {days: 1, hosts: [a b]}", "`a b` is not a host name"),
            ("x: {days: 4000}", "4000"),
            (&many.join("\n    "), "at most 16"),
        ] {
            assert!(errors(more).contains(expected), "{more}: {}", errors(more));
        }
    }
}
