use super::*;

fn shown(item: Item) -> String {
    match item {
        Item::Statement(statement, _) => statement.without_comments().to_owned(),
        Item::Connect { database, user } => format!("{}@{}", user.unwrap_or_default(), database.unwrap_or_default()),
        Item::Mistake(_) => "mistake".to_owned(),
        Item::Unsupported(_) => "unsupported".to_owned(),
    }
}

fn items(text: &str) -> Vec<String> {
    Script::new(text).map(shown).collect()
}

const WHOLE_STATEMENTS: [&str; 9] = [
    "SELECT ';', 'it''s; -- no comment', \"a;\"\"b\";",
    r"SELECT E'\';''\';', '\', date'\';",
    "DO $a$ BEGIN PERFORM $$;$$;\n\\! END $a$;",
    "SELECT a$b$, $1, x[1:2], y::int, 'я' AS ё;",
    "CREATE RULE r AS ON INSERT TO t DO (SELECT 1; SELECT 2);",
    "CREATE OR REPLACE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; SELECT 2; END;",
    "CREATE PROCEDURE p() BEGIN ATOMIC SELECT 1; END;",
    "BEGIN;",
    "SELECT 1);",
];

#[test]
fn a_statement_ends_only_at_its_own_semicolon() {
    for between in ["", "\n\n", " ;; ", "-- it's;\n", "/* ' /* ; */\n; */", "\n\\echo 'a;' b\n", "\\dt+ \\x \\\\"] {
        assert_eq!(items(&(WHOLE_STATEMENTS.join(between) + between)), WHOLE_STATEMENTS, "{between}");
    }
    assert_eq!(items("SELECT 1\\; SELECT/* limit */2 -- limit"), ["SELECT 1; SELECT 2"]);
    assert_eq!(items("SELECT 1; /* open").len(), 2);
    assert_eq!(Script { has_backslash_escapes: true, ..Script::new(r"SELECT '\';';") }.count(), 1);
}

#[test]
fn a_position_has_the_line_of_the_file() {
    let mut script = Script::new("\\set v '1,\\n2'\n-- я\nSELECT :v,\n\\echo\n\n  wrong\nFROM t;\n");
    let Some(Item::Statement(statement, _)) = script.next() else { panic!() };
    let position = statement.written().chars().position(|c| c == 'w').unwrap() as u32 + 1;
    assert_eq!((statement.first_line(), statement.line_of(position), script.line()), (3, 6, 7));
}

#[test]
fn the_data_of_copy_begins_in_the_next_line() {
    let mut script = Script::new("COPY t FROM stdin; SELECT 1;\nit's\t\\N\n\n\\.\nSELECT 2");
    assert!(matches!(script.next(), Some(Item::Statement(copy, _)) if copy.has_copy_data()));
    assert!(!Statement::generated("COPY (SELECT FROM stdin) TO stdout", 1).has_copy_data());
    assert_eq!(script.take_copy_data(), "it's\t\\N\n\n");
    assert_eq!(script.line(), 4);
    assert_eq!(Vec::from_iter(script.map(shown)), ["SELECT 1;", "SELECT 2"]);
}

#[test]
fn commands_work_as_in_psql() {
    let cases: [(&str, &[&str]); 11] = [
        ("\\set a 'it''s' \"\n", &["mistake"]),
        ("\\set a 'i''\\x41' 1\nSELECT :'a', :\"a\", ':a', :b, :{?a}", &["SELECT 'i''A1', \"i'A1\", ':a', :b, TRUE"]),
        ("\\set q 'SELECT 1; :q;'\n:q\n\\unset q\n:q", &["SELECT 1;", ":q;", ":q"]),
        ("SELECT 1 \\g\n\\gx\nSELECT 2 \\r\n\\q\nSELECT 3;", &["SELECT 1", "SELECT 1"]),
        ("\\if f\n1;\\i x\n\\if t\n2;\\endif\n\\elif on\n3;\\else\n4;\\endif\n5;", &["3;", "5;"]),
        ("\\endif\n\\if 1", &["mistake", "mistake"]),
        ("\\restrict k\n\\c a\n\\unrestrict k\n\\c Shop;\n\\c - anna", &["mistake", "@Shop", "anna@"]),
        ("\\connect -reuse-previous=on \"dbname='my shop'\"", &["@my shop"]),
        ("\\copy t (a) from stdin csv", &["COPY t (a) from stdin csv"]),
        ("\\nonsense \\\\ SELECT 1;\nSELECT 2;", &["mistake", "SELECT 2;"]),
        ("\\set AUTOCOMMIT on\n\\set ON_ERROR_ROLLBACK interactive\n\\timing\n\\encoding WIN1251", &[]),
    ];
    for (text, expected) in cases {
        assert_eq!(items(text), expected, "{text}");
    }
}

#[test]
fn what_needs_the_computer_is_not_run() {
    let doubling = format!("\\set a 12345678\n{}SELECT :a", "\\set a :a:a\n".repeat(40));
    for text in [
        "\\! true",
        "\\i other.sql",
        "\\copy t from 'data.csv'",
        "\\set a `date`",
        "\\o |cat",
        "\\c shop anna 127.0.0.1",
        "\\c \"dbname='a' user='postgres'\"",
        "\\set AUTOCOMMIT off",
        &doubling,
    ] {
        assert_eq!(items(text), ["unsupported"], "{text}");
    }
}

#[test]
fn any_text_is_read_to_its_end() {
    let pieces =
        Vec::from_iter("' \" ` $ \\ : ; ( ) /* */ -- e я a x 7 \n \t \\set\ta\t :a \\if \\g \\c {?".split(' '));
    let mut seed = 1_u64;
    for _ in 0..3_000 {
        let text = String::from_iter((0..24).map(|_| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            pieces[(seed >> 33) as usize % pieces.len()]
        }));
        let mut script = Script::new(&text);
        assert!(script.by_ref().take(1_000).count() < 1_000, "{text}");
        assert_eq!(script.line(), text.lines().count(), "{text}");
    }
}

#[test]
fn commands_for_the_terminal_are_skipped() {
    assert_eq!(items("\\! chcp 1251\n\\!cls\n\\cd C:/work\nSELECT 1"), ["SELECT 1"]);
    assert_eq!(items("\\! echo 'DROP TABLE t' | psql"), ["unsupported"]);
}

#[test]
fn another_statement_can_begin_only_with_a_keyword_on_a_new_line() {
    let text =
        "SELECT (\nSELECT 1) UNION\nSELECT '\nSELECT'\n-- next\nUPDATE t\nSET a = 1\nALTER TABLE t\nDROP COLUMN a";
    let Some(Item::Statement(whole, _)) = Script::new(text).next() else { panic!() };
    let starts = whole.possible_starts();
    assert_eq!(Vec::from_iter(starts.iter().map(|it| (whole.line_at(it.at), it.follows_gap))), [(6, true), (8, false)]);

    let second = whole.part(starts[0].at..starts[1].at);
    assert_eq!((second.written(), second.first_line(), second.last_line()), ("UPDATE t\nSET a = 1", 6, 7));
}
