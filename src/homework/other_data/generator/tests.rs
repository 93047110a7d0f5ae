use super::super::catalog::{Column, Kind};
use super::*;

const MODEL: &str = "SELECT room FROM shelves JOIN books ON shelves.id = books.shelf_id WHERE pages >= 400
                     GROUP BY room HAVING count(*) > 9";

/// Shelves and books without any declared key.
fn schema() -> Schema {
    let table = |name: &str, columns: &[(&str, Kind)], rows: &[&str]| Table {
        name: name.to_owned(),
        columns: columns
            .iter()
            .map(|(name, kind)| Column {
                name: (*name).to_owned(),
                kind: *kind,
                is_nullable: *name != "id",
                max_length: None,
                labels: Vec::new(),
                codes: None,
            })
            .collect(),
        sample: rows.iter().map(|row| row.split(',').map(|cell| Some(cell.to_owned())).collect()).collect(),
        ..Table::default()
    };
    let books = [("id", Kind::Integer), ("pages", Kind::Integer), ("shelf_id", Kind::Integer), ("title", Kind::Text)];
    let mut shelves = table("shelf", &[("id", Kind::Integer), ("room", Kind::Text)], &["1,north", "2,south"]);
    shelves.keys.push(vec![0]);
    Schema { tables: vec![table("books", &books, &["1,500,1,Ants", "2,90,2,Bees"]), shelves], views: Vec::new() }
}

fn variants() -> Vec<Variant> {
    let generator = Generator::new(&schema(), MODEL, "SELECT 1");
    (0..super::super::VARIANTS).map(|number| generator.variant(number)).collect()
}

fn column(rows: &[Row], place: usize) -> Vec<Option<&str>> {
    rows.iter().map(|row| row[place].as_deref()).collect()
}

#[test]
fn the_variants_are_always_the_same_and_obey_the_keys() {
    let all = variants();
    assert_eq!(all, variants());
    for Variant { tables } in &all {
        for rows in tables {
            let ids: HashSet<_> = column(rows, 0).into_iter().flatten().collect();
            assert!(!rows.is_empty() && ids.len() == rows.len(), "{rows:?}");
        }
        let shelves = column(&tables[1], 0);
        assert!(column(&tables[0], 2).iter().all(|shelf| shelf.is_none() || shelves.contains(shelf)), "{tables:?}");
        // No query names the title.
        assert!(column(&tables[0], 3).iter().all(|title| [Some("Ants"), Some("Bees")].contains(title)));
    }
}

#[test]
fn the_variants_have_the_cases_that_data_often_lacks() {
    let all = variants();
    let any = |has: &dyn Fn(&[Row], &[Row]) -> bool| all.iter().any(|it| has(&it.tables[0], &it.tables[1]));
    for pages in [Some("399"), Some("400"), Some("401"), None] {
        assert!(any(&|books, _| column(books, 1).contains(&pages)), "{pages:?}");
    }
    assert!(any(&|books, _| column(books, 2).contains(&None)));
    assert!(any(&|books, shelves| column(shelves, 0).iter().any(|id| !column(books, 2).contains(id))));
    assert!(any(&|_, shelves| shelves.len() > 1 && shelves[0][1] == shelves[1][1]));
    assert!(any(&|books, shelves| shelves.len() == 1 && column(books, 1) == [Some("400"); 9]));
}

#[test]
fn an_implied_key_is_never_null_and_a_code_is_one_that_exists() {
    let mut schema = schema();
    schema.tables[0].columns[0].is_nullable = true;
    schema.tables[1].columns[1].codes = Some(vec!["north".into(), "south".into()]);
    let generator = Generator::new(&schema, "SELECT count(id) FROM books, shelf WHERE room = 'north'", "SELECT 1");
    for Variant { tables } in (0..super::super::VARIANTS).map(|number| generator.variant(number)) {
        assert!(!column(&tables[0], 0).contains(&None), "{tables:?}");
        assert!(column(&tables[1], 1).into_iter().flatten().all(|room| ["north", "south"].contains(&room)));
    }
}

#[test]
fn a_condition_without_values_is_named() {
    let mut schema = schema();
    schema.tables[0].generated.push("total".into());
    schema.tables[0].columns[1].kind = Kind::Date;
    schema.tables[0].columns[3].kind = Kind::Other;
    for (condition, expected) in [
        ("total >= 100", Some("total")),
        ("pages >= current_date - 30", Some("pages")),
        ("(title ->> 'n')::int >= 10", Some("title")),
        ("title IN ('a', 'b') AND pages > '2024-01-01'", None),
    ] {
        let generator = Generator::new(&schema, &format!("SELECT total / 2 FROM books WHERE {condition}"), "SELECT 1");
        assert_eq!(generator.not_varied.as_deref(), expected, "{condition}");
    }
}
