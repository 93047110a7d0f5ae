use proptest::prelude::*;

use super::*;

/// Each secret stands between `«` and `»`.
fn assert_found(path: &str, marked: &str) {
    let text = marked.replace(['«', '»'], "");
    assert_eq!(replaced(path, &text, |secret, _| format!("«{secret}»")), marked, "{path}");
}

#[test]
fn secrets_of_any_length_are_found_in_yaml() {
    for text in [
        "name: a\nname: b\nauth: {password: «x», user: b}\n",
        "password: «two words» # why\nother_password: «password»\n# old_password: «gone»\n",
        "password: '«it''s»'\ntoken: \"«a\\\"b»\"\napi_key: «0189»\nsecret: «$ecret»\n",
        "password:\n  «later»\nsecret: |\n  «one»\n  «two»\nport: 1\ntoken: >-\n  «three»\n",
        "x-word: &word «ab»\nx-other: &other cd\na: {password: *word, user: *other}\n",
        "x-all: &all\n  DB_PASSWORD: «ab»\na:\n  <<: *all\n  port: 1\n",
        "environment: [A_PASSWORD=«ab», B=1, C_TOKEN=«cd»]\n",
        "environment:\n  - PGPASSWORD_ADMIN=«a b»\n  - \"SIGNING_KEY=«c»\"\n",
        "environment: {A_PASSWORD: '${WORD:-«ab»}', URL: 'x ${B_TOKEN:-«cd»}'}\n",
        "command:\n  - --requirepass\n  - «ab»\n  - --port\n  - '1'\ntest: [a, '--token', '«cd»']\n",
        "archive_command: 'AWS_SECRET_ACCESS_KEY=«/aB+c» push --key «k1» --repo1-cipher-pass=«k2» %p'\n",
        "archive_command: curl -T %p -u backup:«ab» https://a:«b@c»@host/%f?token=«cd»&x=1\n",
        "primary_conninfo: 'user=r password=''«ab»'' host=h'\n",
        "restapi:\n  auth: admin:«ab»\nzookeeper:\n  auth_data: {digest: 'patroni:«cd»'}\n",
        "a:\r\n  password: «ab»\r\n  user: c\r\n",
    ] {
        assert_found("a.yml", text);
        let masked = masked("a.yml", &text.replace(['«', '»'], ""), PLACEHOLDER, &[]);
        assert!(parsed("a.yml", &masked).is_some(), "{masked}");
    }
}

#[test]
fn secrets_are_found_in_other_files() {
    for (path, text) in [
        (".env", "DB_PASSWORD=«a b»\nexport API_TOKEN='«c»' # why\nPORT=1\n"),
        ("start.sh", "PGPASSWORD=«ab» psql; redis-cli -h db -a «cd» ping\ncurl -H 'Authorization: Bearer «ef»' x\n"),
        ("Dockerfile", "ENV DB_PASSWORD «ab»\nARG NPM_TOKEN=«cd»\nENV A=1 B_SECRET=\"«e f»\"\n"),
        ("haproxy.cfg", "  stats auth admin:«ab»\n  user a insecure-password «cd»\n  user b password «$6$x»\n"),
        ("redis.conf", "requirepass «ab»\nsentinel auth-pass main \"«cd»\"\n"),
        ("my.cnf", "password = «a b»\n"),
        ("init.sql", "CREATE ROLE a PASSWORD '«it''s»'; CREATE USER b IDENTIFIED BY '«cd»';"),
        ("app.py", "connect(password='«ab»', dsn=\"host=a password=«cd»\")\nos.getenv(\"DB_PASSWORD\", \"«ef»\")\n"),
        ("app.json", r#"{"password":"«a\"b»","user": "c", "token": «12», "in": "{\"secret\": \"«d»\"}"}"#),
        ("users.xml", "<password>«ab»</password>"),
        ("userlist.txt", "\"admin\" \"«ab»\"\n"),
        (".pgpass", "*:*:*:admin:«ab»\n"),
        ("a.conf", "-----BEGIN EC PRIVATE KEY-----\n«MHcC»\n«AQ==»\n-----END EC PRIVATE KEY-----\n"),
    ] {
        assert_found(path, text);
    }
}

#[test]
fn what_only_leads_to_a_secret_or_is_named_like_one_is_kept() {
    for (path, text) in [
        ("a.yml", "password: ${WORD}\ntoken: '{{ vault }}'\nA_PASSWORD: ${WORD:?set it}\nB_PASSWORD: $WORD\n"),
        ("a.yml", "password_encryption: md5\nDB_PASSWORD_FILE: /run/secrets/db\nALLOW_EMPTY_PASSWORD: 'yes'\n"),
        ("a.yml", "secrets:\n  db_password: {file: ./word}\nvolumes: ['./db_password:/run/word']\npgpass: /tmp/a\n"),
        ("a.yml", "ETCD_INITIAL_CLUSTER_TOKEN: shop\nsort_key: id\nssl_key: server.key\nurl: http://etcd:2379/a@b\n"),
        (
            "start.sh",
            "PGPASSWORD=\"$word\" psql --no-password db; token=$(cat a)\necho \"Password: \"; PGPASSWORD= psql",
        ),
        ("app.py", "password = read()\nconnect(password=password)\nif token == 1: a = \"password=\" + word\n"),
        ("query.sql", "SELECT 1 FROM a JOIN b ON a.token = b.token"),
        ("nginx.conf", "proxy_pass http://app:80;\nssl_certificate_key /etc/a.key;\n"),
        ("", "FATAL: password authentication failed\nwrong password: try again\npassword=********"),
    ] {
        assert_found(path, text);
    }
}

#[test]
fn invalid_yaml_cannot_be_masked_unless_it_names_no_secret() {
    assert!(!can_be_masked("a.yml", "a: [\npassword:\n  word"));
    assert!(can_be_masked("a.yml", "a: [\nport: 1"));
    assert!(can_be_masked("a.yml", "a: 1\na: 2\npassword: word"));
}

#[test]
fn a_secret_that_is_a_word_or_a_name_is_not_masked_everywhere() {
    let found =
        values("a.yml", "a: {password: 'it''s-long'}\nb: {password: master}\nc: {password: shop-1}\ntoken: abc");
    assert_eq!(distinctive(found, &["my-shop-1".to_owned()]), ["it''s-long", "it's-long"]);
}

proptest! {
    #[test]
    fn lines_and_locations_stay_valid(text in "(password|--token|://|\\$\\{|[-:= '\"@$я{}\\[\\]&*|\\\\\n]){0,24}") {
        for path in ["a.yml", "a.env", "a.py"] {
            let result = starred(path, &text);
            prop_assert_eq!(result.len(), text.len());
            prop_assert_eq!(result.lines().count(), text.lines().count());
        }
    }
}
