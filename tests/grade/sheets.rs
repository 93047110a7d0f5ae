//! Who gets which mark in the grade sheet.

use std::fs;

use crate::grade::answers::{CORRECT, Class};

#[test]
fn a_mark_reaches_all_members_of_a_team_and_nobody_else() {
    let class = Class::new();
    // The numbers of groups, and one that belongs to another name.
    for folder in ["Team A_3", "Team B_9", "Dan Roe_5", "Eve Fox_6", "Team C_8"] {
        class.hand_in(&format!("{folder}_assignsubmission_file"), CORRECT);
    }
    let sheet = |marks: [&str; 7]| {
        let students = [
            "A One;Team A",
            "A Two;Team A",
            "No Work;Team X",
            "B One;Team B",
            "Ida Poe;",
            "Eve Fox;Team C",
            "C Two;Team C",
        ];
        let rows = students
            .iter()
            .zip(marks)
            .zip(1..)
            .map(|((student, mark), number)| format!("Participant {number};{student};{mark};3341;7,00\r\n"));
        format!("Identifier;Full name;Group;Grade;Stream;Maximum grade\r\n{}", rows.collect::<String>())
    };
    let path = class.dir.path().join("grades.csv");
    fs::write(&path, sheet([""; 7])).unwrap();
    let done = class.grade(&["--sheet", path.to_str().unwrap()]).ends(3);
    assert_eq!(class.read("upload/grades.csv"), sheet(["2", "2", "", "2", "", "", "2"]));
    for why in ["number 5 in the grade sheet is `Ida Poe`", "`Eve Fox` has another submission"] {
        assert!(done.err.contains(why) && class.read("marks.csv").contains(why), "{why}: {}", done.err);
    }
    let feedback = zip::ZipArchive::new(fs::File::open(class.path("upload/feedback.zip")).unwrap()).unwrap();
    assert!(feedback.len() == 2 && feedback.file_names().all(|name| name.unwrap().starts_with("Team ")));
}

#[test]
fn a_mark_that_labrun_did_not_write_stays_until_it_is_replaced() {
    let class = Class::new();
    for student in ["Ida Poe_1", "Dan Roe_2"] {
        class.hand_in(&format!("{student}_assignsubmission_file"), CORRECT);
    }
    let sheet = |ida: &str, dan: &str| {
        format!(
            "Identifier,Full name,Grade,Maximum grade\nParticipant 1,Ida Poe,{ida},7.00\nParticipant 2,Dan Roe,{dan},7.00\n"
        )
    };
    let path = class.dir.path().join("grades.csv");
    let grade = |exported: String, options: &[&str]| {
        fs::write(&path, exported).unwrap();
        class.grade(&[&["--sheet", path.to_str().unwrap()], options].concat())
    };

    let kept = grade(sheet("", "5.50"), &[]).ends(3);
    assert_eq!(class.read("upload/grades.csv"), sheet("2", "5.50"));
    for told in [kept.err, class.read("overview.html")] {
        assert!(told.contains("5.50") && told.contains("--replace"), "{told}");
    }

    let replaced = grade(sheet("", "5.50"), &["--replace"]).ends(0);
    assert!(replaced.err.contains("Dan Roe: 5.50 → 2"), "{}", replaced.err);
    grade(sheet("", "5.50"), &[]).ends(0);
    assert_eq!(class.read("upload/grades.csv"), sheet("2", "2"), "the same export needs the option only once");

    // The next export has labrun's marks, one of which the instructor has changed since.
    grade(sheet("2.00", "5.50"), &[]).ends(3);
    assert_eq!(class.read("upload/grades.csv"), sheet("2", "5.50"));
}
