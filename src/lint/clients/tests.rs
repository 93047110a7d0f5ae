//! Tests for the logins of applications and for PgBouncer.

use crate::tests::cases::{COMPOSE, Edit, PATRONI, reports};

/// Adds services to the project.
macro_rules! services {
    ($text:expr) => {
        (COMPOSE, "services:\n", concat!("services:\n", $text, "\n"))
    };
}

const APP: Edit = services!("  app: {image: own/app, environment: {DSN: 'postgres://clerk:pw@proxy:5000/shop'}}");
const NO_DATABASE: &str = "the database `shop`";
const NO_USER: &str = "the user `clerk`";
const POST_INIT: Edit = (PATRONI, "  initdb:", "  post_init: /init.sh\n  initdb:");

#[test]
fn a_bootstrap_script_creates_only_what_it_names() {
    let with = |script, text| reports(&[APP, POST_INIT, ("init.sh", "", script)], text);
    assert!(with("psql -c 'CREATE DATABASE shop_logs OWNER shop'\n", NO_DATABASE));
    assert!(!with("psql -c 'CREATE DATABASE \"shop\"'\n", NO_DATABASE));
    assert!(with("METRICS=times\npsql -c \"CREATE DATABASE $METRICS\"\n", NO_DATABASE));
    assert!(!with("psql -c \"CREATE DATABASE ${NAME:-shop}\"\n", NO_DATABASE));
    assert!(!with("NAME=$(cat /name)\npsql -c \"CREATE DATABASE $NAME\"\n", NO_DATABASE));
    assert!(with("createdb shop\n", NO_USER));
    assert!(!with("createdb shop\n", NO_DATABASE));
    assert!(!with("psql -c 'CREATE ROLE clerk LOGIN'\n", NO_USER));
    let variable = (COMPOSE, "PATRONI_NAME: first", "PATRONI_NAME: first\n      APP_DB: shop");
    assert!(!reports(
        &[APP, POST_INIT, variable, ("init.sh", "", "psql -c \"CREATE DATABASE $APP_DB\"\n")],
        NO_DATABASE
    ));
    assert!(!reports(&[APP, (PATRONI, "  initdb:", "  post_init: /init.py\n  initdb:")], NO_DATABASE));
}

#[test]
fn sql_counts_only_if_something_runs_it() {
    let sql = ("first.sql", "", "CREATE DATABASE shop;\n");
    let with = |readme| reports(&[APP, sql, ("README.md", "", readme)], NO_DATABASE);
    assert!(with("first.sql has the schema\n"));
    assert!(!with("psql -f first.sql\n"));
    assert!(!with("psql -f downloaded.sql\n"));
    assert!(with("psql -d shop -f downloaded.sql\n"));
}

#[test]
fn a_service_may_prepare_the_databases_with_its_own_program() {
    assert!(!reports(&[APP, services!("  job: {image: own/app, command: python init_db.py}")], NO_DATABASE));
    assert!(reports(&[APP, services!("  job: {image: own/app, command: python serve.py}")], NO_DATABASE));
}

#[test]
fn the_database_in_the_instructions_must_be_created() {
    let variable = (COMPOSE, "PATRONI_NAME: first", "PATRONI_NAME: first\n      POSTGRES_DB: shop");
    let with = |readme| reports(&[variable, ("README.md", "", readme)], NO_DATABASE);
    assert!(with("psql -p 5000 -d shop\n") && with("`postgresql://postgres@localhost:5000/shop`\n"));
    assert!(!with("psql -p 5000 -d postgres\n") && !with("createdb shop\npsql -d shop\n"));
}

#[test]
fn logins_are_found_in_several_forms() {
    let command = services!("  app: {image: own/app, command: [-database, 'postgres://postgres@proxy:5000/shop']}");
    assert!(reports(&[command], NO_DATABASE));
    let jdbc = services!(
        "  app: {image: a/b, environment: {DB_URL: 'jdbc:postgresql://proxy:5000/postgres', DB_USER: clerk}}"
    );
    assert!(reports(&[jdbc], NO_USER));
    let open = services!("  app: {image: own/app, environment: {DSN: '${DSN}'}}");
    assert!(reports(&[open, (".env.example", "", "DSN=postgres://postgres:x@proxy:5000/shop\n")], NO_DATABASE));
    assert!(reports(&[open, (".env.example", "", "DSN=postgres://postgres:x@proxy:5000/postgres\n")], "differs"));
    assert!(!reports(&[open, (".env.example", "", "DSN=postgres://postgres:secret@proxy:5000/postgres\n")], "differs"));
    let pgcat = services!("  cat: {image: own/pgcat, volumes: ['./pgcat.toml:/etc/pgcat.toml']}");
    let pool = "[general]\n[pools.a.shards.0]\nservers = [[\"proxy\", 5000, \"primary\"]]\ndatabase = \"shop\"\n";
    assert!(reports(&[pgcat, ("pgcat.toml", "", pool)], NO_DATABASE));
}

#[test]
fn a_foreign_image_creates_at_most_what_its_variables_name() {
    let foreign = (COMPOSE, "build: .", "image: somebody/patroni:1");
    let mounted =
        (COMPOSE, "-data:/var/lib/postgresql/data\n", "-data:/data\n      - ./patroni.yml:/etc/patroni.yml\n");
    let variable = (COMPOSE, "PATRONI_NAME: first", "PATRONI_NAME: first\n      POSTGRES_DB: shop");
    let other = ("Dockerfile", "patroni", "other");
    assert!(reports(&[APP, foreign, mounted, other], NO_DATABASE));
    assert!(!reports(&[APP, foreign, mounted, other, variable], NO_DATABASE));
    assert!(reports(&[APP, variable], NO_DATABASE));
}

#[test]
fn an_application_must_not_write_to_one_node() {
    let text = "always connects to `first`";
    assert!(reports(&[services!("  app: {image: a/b, environment: {DB_HOST: first}}")], text));
    assert!(!reports(&[services!("  app: {image: a/b, environment: {READ_DB_HOST: first}}")], text));
    assert!(!reports(
        &[services!("  app: {image: a/b, environment: {DSN: 'postgres://first,second/postgres'}}")],
        text
    ));
}

const INI: &str = "pgbouncer.ini";
const LIST: &str = "userlist.txt";

/// Whether a working PgBouncer with a client has a finding after the edits.
fn with_pooler(edits: &[Edit], text: &str) -> bool {
    let services = services!(
        "  app: {image: a/b, environment: {DSN: 'postgres://postgres:secret@pgbouncer:6432/main'}}
  pgbouncer:
    image: edoburu/pgbouncer
    volumes: ['./pgbouncer.ini:/etc/pgbouncer/pgbouncer.ini', './userlist.txt:/etc/pgbouncer/userlist.txt']"
    );
    let settings = "[databases]\nmain = host=proxy port=5000 dbname=postgres\n\
                    [pgbouncer]\nlisten_addr = *\nauth_type = md5\nauth_file = /etc/pgbouncer/userlist.txt\n";
    reports(&[&[services, (INI, "", settings), (LIST, "", "\"postgres\" \"secret\"\n")], edits].concat(), text)
}

#[test]
fn mistakes_of_pgbouncer_are_reported() {
    const HASH: Edit = (LIST, "secret", "md50123456789abcdef0123456789abcdef");
    let cases: [(&[Edit], &str); 19] = [
        (&[(INI, "", "[console]\n")], "no section `[console]`"),
        (&[(INI, "", "verbose\n")], "not a setting of a section"),
        (&[(INI, "", "[users]\nclerk = pw\n")], "cannot have passwords"),
        (&[(INI, "", "server_lifetime = 1h\n")], "value of `server_lifetime`"),
        (&[(INI, "", "server_tls_sslmode = off\n")], "value of `server_tls_sslmode`"),
        (&[(INI, "", "one = 1\ntwo = 2\n")], "no setting `two`"),
        (&[(INI, "", "client_tls_sslmode = require\n")], "no key for TLS"),
        (&[(INI, "", "pidfile = /var/run/pgbouncer.pid\n")], "cannot create"),
        (&[(INI, "main =", "pgbouncer =")], "is reserved"),
        (&[(INI, "=proxy", "=${HOST}")], "does not replace variables"),
        (&[(INI, "=proxy port=5000", "=first,second")], "does not look for the leader"),
        (&[(INI, "main =", "other =")], "has no database `main`"),
        (&[(INI, "auth_file", ";auth_file")], "no list of users"),
        (&[(LIST, "postgres", "other")], "has no user `postgres`"),
        (&[(LIST, "secret", "other")], "than in `app`"),
        (&[(PATRONI, "secret", "other")], "than the one that Patroni sets"),
        (&[HASH], "only an MD5 hash"),
        (&[HASH, (INI, "= md5", "= scram-sha-256")], "SCRAM cannot use"),
        (
            &[(COMPOSE, "./userlist.txt", "./new-userlist.txt"), ("up.sh", "", "md5sum > new-userlist.txt\n")],
            "only an MD5",
        ),
    ];
    for (edits, text) in cases {
        assert!(with_pooler(edits, text) && !with_pooler(&[], text), "{text}");
    }
    assert!(!with_pooler(&[(LIST, "postgres", "other"), (INI, "", "auth_user = other\n")], "has no user"));
    assert!(!with_pooler(
        &[(LIST, "secret", "other"), ("up.sh", "", "echo $LINE > userlist.txt\n")],
        "another password"
    ));
    assert!(!with_pooler(&[(INI, "main =", "* =")], "has no database"));
}

#[test]
fn images_of_pgbouncer_need_their_own_variables() {
    let text = "needs the address of a database";
    assert!(reports(&[services!("  pool: {image: pgbouncer/pgbouncer, environment: {DB_HOST: proxy}}")], text));
    assert!(!reports(&[services!("  pool: {image: pgbouncer/pgbouncer, environment: {DATABASES_HOST: proxy}}")], text));
    let client = services!("  app: {image: a/b, environment: {DB_HOST: pool, DB_NAME: shop}}");
    let pool = services!("  pool: {image: bitnamilegacy/pgbouncer, environment: {POSTGRESQL_HOST: proxy}}");
    assert!(reports(&[client, pool], "has no database `shop`"));
    assert!(!reports(
        &[client, pool, (COMPOSE, "_HOST: proxy", "_HOST: proxy, PGBOUNCER_DATABASE: '*'")],
        "has no database"
    ));
}

#[test]
fn a_name_ends_before_the_password_and_the_line_break() {
    let lines = services!("  app: {image: own/app, environment: {DSN: \"host=proxy dbname=shop\\npassword=hidden\"}}");
    let block = services!("  app: {image: own/app, environment: {DSN: \"postgres://proxy:5000/shop\\n\"}}");
    assert!(reports(&[lines], NO_DATABASE) && reports(&[block], NO_DATABASE));
    for app in [
        lines,
        services!("  app: {image: own/app, environment: {DSN: 'postgres://proxy:5000/shop&password=hidden'}}"),
        services!("  app: {image: own/app, environment: {DSN: 'postgres://proxy:5000/a?user=b;password=hidden'}}"),
    ] {
        assert!(!reports(&[app], "hidden"), "{app:?}");
    }
}

#[test]
fn long_repetitions_in_scripts_and_templates_are_checked() {
    let script = ("run.sh", "", &*format!("{}\n{}", "K ".repeat(8000), "*.sql\n".repeat(2500)).leak());
    let template = (".env.example", "", &*format!("A={}\nB={}\n", "a".repeat(4000), "$A".repeat(13_000)).leak());
    let sql = ("first.sql", "", "CREATE DATABASE shop;\n");
    let (web, readme) = (services!("  web: {image: 'nginx:${K}'}"), ("README.md", "", "$K\ncp .env.example .env\n"));
    assert!(reports(&[APP, web, readme, script, template, sql], NO_DATABASE));
}

#[test]
fn a_built_job_creates_only_what_its_command_shows() {
    use crate::tests::cases::{COMPOSE, reports};
    let app = (
        COMPOSE,
        "  proxy:\n",
        "  app: {image: app, environment: {URL: 'postgres://ann@proxy:5000/shop'}}\n  proxy:\n",
    );
    let finds = |job| reports(&[app, (COMPOSE, "  proxy:\n", job)], "as the user `ann`");
    assert!(finds("  db-init: {build: ., command: createdb -h proxy -O ann shop}\n  proxy:\n"));
    assert!(!finds("  db-init: {build: ., command: createuser -h proxy ann}\n  proxy:\n"));
    assert!(!finds("  db-init: {build: ., command: /prepare}\n  proxy:\n"));
}

const BOUNCER: [Edit; 2] = [
    services!(
        "  bouncer:\n    image: edoburu/pgbouncer\n    \
         volumes: ['./pgbouncer.ini:/etc/pgbouncer/pgbouncer.ini', './userlist.txt:/etc/pgbouncer/userlist.txt']"
    ),
    (
        "pgbouncer.ini",
        "",
        "[databases]\n* = host=proxy port=5000\n[pgbouncer]\nlisten_addr = *\nauth_type = scram-sha-256\n\
         auth_file = /etc/pgbouncer/userlist.txt\n",
    ),
];

#[test]
fn pgbouncer_needs_its_folders_and_numbers_for_switches() {
    let with =
        |line, text| reports(&[BOUNCER[0], BOUNCER[1], ("userlist.txt", "", ""), ("pgbouncer.ini", "", line)], text);
    assert!(with("pidfile = /var/run/postgresql/b.pid\n", "cannot create"));
    assert!(!with("pidfile = /var/run/pgbouncer/b.pid\nlogfile = /dev/stdout\n", "cannot create"));
    for wrong in ["log_connections = true\n", "dns_max_ttl = 15s\n", "listen_addr = '*'\n", "query_timeout = -1\n"] {
        assert!(with(wrong, "does not accept"), "{wrong}");
    }
    assert!(!with("log_stats = 0\nlisten_addr = 0.0.0.0, ::\nserver_reset_query =\n", "does not accept"));
}

#[test]
fn a_copied_scram_secret_fits_no_new_cluster() {
    let secret = format!("SCRAM-SHA-256$4096:{}${1}:{1}", "s".repeat(24), "k".repeat(44));
    let list: Edit = ("userlist.txt", "", format!("\"postgres\" \"{secret}\"\n").leak());
    let with = |edit| reports(&[BOUNCER[0], BOUNCER[1], list, edit], "from which it was copied");
    assert!(with(("README.md", "", "Start it.\n")));
    assert!(!with(("README.md", "", "Copy the secret from pg_shadow.\n")));
    assert!(!with((PATRONI, "all all 0.0.0.0/0 md5", "all all 0.0.0.0/0 trust")));
}
