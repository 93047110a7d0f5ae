//! The result of the step `clients`: who has sessions where, and who has not followed the leader.

use super::prelude::*;

/// The key of the step.
pub const ACTION: &str = "clients";

/// The sessions of one client on one node. Its address is left out: behind a proxy, that is the proxy's, and can change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Sessions {
    /// The node.
    pub node: String,
    /// Whether that is a standby.
    pub on_standby: bool,
    /// The user.
    pub user: String,
    /// The database.
    pub database: String,
    /// Its `application_name`.
    pub application: String,
    /// The number of such sessions.
    pub count: u64,
}

impl Sessions {
    /// Whether both have the same user, database and name.
    pub fn has_same_client(&self, other: &Sessions) -> bool {
        (&self.user, &self.database, &self.application) == (&other.user, &other.database, &other.application)
    }

    fn client(&self) -> Text {
        let Sessions { user, database, application, .. } = self;
        let login = text!("пользователь {user}, база {database}", "user {user}, database {database}");
        if application.is_empty() {
            text!("без имени ({login})", "without a name ({login})")
        } else {
            text!("{application} ({login})")
        }
    }

    /// The sentence about a client of the former leader that has these sessions on a standby.
    pub fn stays_on_standby(&self) -> Text {
        text!(
            "клиент {} работал с лидером, а теперь подключён к реплике {} (сеансов: {}) и не может там писать",
            "the client {} used the leader, and is now connected to the standby {} (sessions: {}), where it cannot write",
            self.client(),
            self.node,
            self.count
        )
    }
}

/// A standby that has refused the writes of clients after the recovery.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RefusingStandby {
    /// The node.
    pub node: String,
    /// The error in its log; `none` if the last statement of a session there is the proof.
    pub error: Option<String>,
}

impl RefusingStandby {
    pub fn text(&self) -> Text {
        let node = &self.node;
        match &self.error {
            Some(error) => text!(
                "после восстановления реплика {node} отклоняет записи клиентов: «{error}»",
                "after the recovery, the standby {node} refuses the writes of clients: “{error}”"
            ),
            None => text!(
                "после восстановления реплика {node} отклоняет записи клиентов: последний оператор одного из сеансов — запись",
                "after the recovery, the standby {node} refuses the writes of clients: the last statement of a session there is a write"
            ),
        }
    }
}

/// The clients of a cluster.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Clients {
    /// The sessions of each client on each node.
    pub sessions: Vec<Sessions>,
    /// The nodes that gave no answer.
    pub unread: Vec<String>,
    /// The sessions that clients of the former leader now have on standbys.
    pub on_standby: Vec<Sessions>,
    /// The former sessions of clients that have none now.
    pub not_returned: Vec<Sessions>,
    /// Whether labrun has looked for refused writes, as it does with `before`.
    #[serde(default)]
    pub is_watched: bool,
    /// The standbys that have refused writes.
    #[serde(default)]
    pub refusing: Vec<RefusingStandby>,
    /// The standbys that may have: their log is not available, and statements there are hidden or rolled back.
    #[serde(default)]
    pub doubtful: Vec<String>,
    /// The step's `tolerate`.
    #[serde(default)]
    pub is_tolerated: bool,
}

impl Clients {
    /// Finds the clients that used the leader `before`, and have not followed it.
    pub fn compare_with(&mut self, before: &[Sessions]) {
        for former in before.iter().filter(|sessions| !sessions.on_standby) {
            let now: Vec<&Sessions> = self.sessions.iter().filter(|it| it.has_same_client(former)).collect();
            if now.is_empty() {
                self.not_returned.push(former.clone());
                continue;
            }

            // A client that also read from standbys is misplaced only if it has no session on the leader.
            let was_reader = before.iter().any(|it| it.on_standby && it.has_same_client(former));
            if !was_reader || now.iter().all(|it| it.on_standby) {
                self.on_standby.extend(now.into_iter().filter(|it| it.on_standby).cloned());
            }
        }
    }

    /// A sentence for each such client, and for each standby that has refused writes.
    pub fn findings(&self) -> Vec<Text> {
        let mut all: Vec<Text> = self.on_standby.iter().map(Sessions::stays_on_standby).collect();
        all.extend(self.not_returned.iter().map(|sessions| self.has_not_returned(sessions)));
        all.extend(self.refusing.iter().map(RefusingStandby::text));
        all
    }

    /// The sentence about one of `not_returned`.
    pub fn has_not_returned(&self, former: &Sessions) -> Text {
        if self.unread.is_empty() {
            return text!(
                "клиент {} работал с лидером и не вернулся; возможно, он подключается только по необходимости",
                "the client {} used the leader, and has not returned; it may connect only when it has work",
                former.client()
            );
        }
        let nodes = self.unread.join(", ");
        text!(
            "клиент {} работал с лидером; вернулся ли он, неизвестно: нет ответа от {nodes}",
            "the client {} used the leader; it is unknown whether it has returned, because {nodes} gave no answer",
            former.client()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each word is a client, with `*` if its sessions are on a standby.
    fn sessions(words: &str) -> Vec<Sessions> {
        let one = |word: &str| Sessions {
            node: "pg".into(),
            on_standby: word.ends_with('*'),
            user: "u".into(),
            database: "d".into(),
            application: word.trim_end_matches('*').into(),
            count: 2,
        };
        words.split_whitespace().map(one).collect()
    }

    #[test]
    fn only_clients_of_the_former_leader_are_named() {
        let mut clients =
            Clients { sessions: sessions("good split split* both both* stuck* reports*"), ..Clients::default() };
        clients.compare_with(&sessions("good split gone both both* stuck stuck* reports* idle*"));
        assert_eq!(clients.on_standby, sessions("split* stuck*"));
        assert_eq!(clients.not_returned, sessions("gone"));

        assert!(clients.findings()[2].en().contains("has not returned"));
        clients.unread.push("pg-2".into());
        assert!(clients.findings()[2].en().contains("it is unknown whether"));
    }
}
