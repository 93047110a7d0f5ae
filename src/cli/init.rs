//! `labrun init`.

use std::path::{Path, PathBuf};

use super::{CliError, Globals, exit, output};
use labrun_course::{Source, ci};
use labrun_deploy::compose_copy::{self, NewLab};
use labrun_lab::{Code, Diagnostic, locale, localized, text};

/// The lab to start from for the user's own program.
const APPLICATION: &str = "application";

/// Create a new lab from an included lab, or a minimal one.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The folder for the new lab; it must be empty or not exist yet.
    dir: PathBuf,
    /// The lab to start from: the short `cluster`, `three-hosts`, `fast-hosts`, `two-sites` or `minimal`; `application` for your own program; for students' work `grading`, `app-db` or `sql`; or one that `labrun labs` lists.
    #[arg(long, value_name = "LAB", default_value = labrun_lab::REFERENCE, conflicts_with_all = ["course", "ci"])]
    from: String,
    /// With `--from application`: your project's compose file. The lab then runs a copy of that project; can be repeated.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["course", "ci", "students_of"])]
    compose: Vec<PathBuf>,
    /// Create a course instead: a folder for students, with included labs as tasks, and one for instructors, with solutions.
    #[arg(long)]
    course: bool,
    /// Instead, add to the repository in DIR what runs `labrun check` on GitHub, on GitLab and in a devcontainer; beside a lab with the check `application`, a job that runs that lab. No file is overwritten.
    #[arg(long, conflicts_with = "course")]
    ci: bool,
    /// Instead, write the copy of an SQL homework for students: its project and tasks, without the model queries.
    #[arg(long, value_name = "LAB", conflicts_with_all = ["from", "course", "ci"])]
    students_of: Option<PathBuf>,
    /// With --ci or --course: the Git repository from which CI jobs build labrun [default: with the launcher, the origin of its clone]
    #[arg(long, value_name = "URL", env = "LABRUN_SOURCE", hide_env_values = true)]
    repository: Option<Source>,
}

impl Args {
    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        if self.course {
            return self.create_course(globals);
        }
        if self.ci {
            return self.add_ci(globals);
        }
        if let Some(lab) = &self.students_of {
            return self.copy_for_students(lab, globals);
        }
        if !self.compose.is_empty() {
            return self.create_for_project(globals).await;
        }
        let files = labrun_lab::init(&self.dir, &self.from)?;
        if globals.json {
            output::json(&serde_json::json!({ "dir": self.dir, "files": files }))?;
        } else {
            let lines: String = files.iter().map(|file| format!("{}\n", file.display())).collect();
            output::print(&lines)?;
            output::message!(
                "{}",
                localized!("дальше: измените {}, затем", "next: edit {}, then", self.dir.join("lab.yaml").display())
            );
            let lab = self.as_argument();
            let command =
                if labrun_lab::FOR_GRADING.contains(&self.from.as_str()) { "check PROJECT --lab" } else { "run" };
            output::message!("  labrun validate {lab}\n  labrun {command} {lab}");
        }
        Ok(exit::OK)
    }

    /// The new lab in a command. A folder with the name of an included lab starts its services only as `./NAME`.
    fn as_argument(&self) -> String {
        let is_ambiguous = labrun_lab::library::builtin_labs().any(|lab| self.dir.as_os_str() == lab);
        format!("{}{}", if is_ambiguous { "./" } else { "" }, self.dir.display())
    }

    async fn create_for_project(&self, globals: &Globals) -> Result<u8, CliError> {
        if self.from != APPLICATION {
            let message = text!(
                "--compose подходит только к `--from {APPLICATION}`",
                "--compose works only with `--from {APPLICATION}`"
            );
            return Err(Diagnostic::error(Code::NoSuchLab, message).into());
        }
        let name = labrun_lab::valid_name(&self.dir).unwrap_or_else(|| APPLICATION.to_owned());
        let NewLab { text, summary } = compose_copy::new_lab(&name, &self.dir, &self.compose).await?;
        let file = labrun_lab::write_lab(&self.dir, &text)?;

        if globals.json {
            output::json(&serde_json::json!({ "dir": self.dir, "files": [file] }))?;
            return Ok(exit::OK);
        }
        output::line(&file.display().to_string())?;
        let next = localized!(
            "дальше: впишите в {} `write`, запрос, который сохраняет число, и `stored`, SQL-запрос этих чисел; затем",
            "next: in {}, fill in `write`, a request that stores a number, and `stored`, the query for these numbers; then",
            file.display()
        );
        output::message!("{summary}\n{next}\n  labrun run {}", self.as_argument());
        Ok(exit::OK)
    }

    fn copy_for_students(&self, lab: &Path, globals: &Globals) -> Result<u8, CliError> {
        let files = labrun_lab::students_copy::write(&labrun_lab::load(&lab.display().to_string())?, &self.dir)?;
        // The topology can need files of the lab that students do not get.
        labrun_lab::load(&self.dir.join("lab.yaml").display().to_string())?;
        if globals.json {
            output::json(&serde_json::json!({ "dir": self.dir, "files": files }))?;
        } else {
            output::print(&files.iter().map(|file| format!("{}\n", file.display())).collect::<String>())?;
        }
        Ok(exit::OK)
    }

    fn add_ci(&self, globals: &Globals) -> Result<u8, CliError> {
        let labs = ci::application_labs(&self.dir)?;
        let ci::Added { files, kept } = ci::add_for(&labs, &self.dir, ci::PUBLISHED_IMAGE, self.repository.as_ref())?;
        if let Some(root) = ci::repository_above(&self.dir) {
            let root = root.display();
            let mut warning = localized!(
                "предупреждение: GitHub и GitLab ищут задания только в корне репозитория, поэтому эти не запустятся. Выполните команду в {root}",
                "warning: GitHub and GitLab look for jobs only in the root of a repository, so these will not run. Run the command in {root}"
            );
            if labs.is_empty() {
                warning += &localized!(
                    " и допишите в заданиях папку проекта после .labrun/check.sh",
                    ", and add the project's folder after .labrun/check.sh in the jobs"
                );
            }
            output::message!("{warning}");
        }
        if globals.json {
            output::json(&serde_json::json!({ "dir": self.dir, "files": files, "kept": kept }))?;
            return Ok(exit::OK);
        }
        output::print(&files.iter().map(|file| format!("{}\n", file.display())).collect::<String>())?;
        if !labs.is_empty() {
            self.advise_on_job_for_labs(&kept);
            return Ok(exit::OK);
        }
        for file in kept.iter().map(|file| file.display()) {
            let note = localized!(
                "примечание: ваш файл {file} не изменён; файл от labrun можно получить в другой папке: labrun init --ci ПАПКА",
                "note: your {file} was kept; to see labrun's, use another folder: labrun init --ci DIR"
            );
            output::message!("{note}");
        }
        let next = match (ci::PUBLISHED_IMAGE, &self.repository) {
            (Some(image), _) => localized!(
                "дальше: добавьте эти файлы в коммит и отправьте его; задание возьмёт образ {image}",
                "next: commit and push these files; the job uses the image {image}"
            ),
            (None, Some(source)) => localized!(
                "дальше: добавьте эти файлы в коммит и отправьте его; задание соберёт labrun из {source}",
                "next: commit and push these files; the job builds labrun from {source}"
            ),
            (None, None) => localized!(
                "дальше: задайте в настройках репозитория переменную LABRUN_SOURCE, адрес репозитория labrun, или LABRUN_IMAGE, имя его образа",
                "next: in the repository's settings, set the variable LABRUN_SOURCE to the address of labrun's repository, or LABRUN_IMAGE to its image"
            ),
        };
        output::message!("{next}");
        Ok(exit::OK)
    }

    fn advise_on_job_for_labs(&self, kept: &[PathBuf]) {
        for file in kept.iter().map(|file| file.display()) {
            let note = localized!(
                "примечание: ваш файл {file} не изменён; заданию нужны Docker, команда `sh .labrun/run.sh` и папка ci-report/ с результатами",
                "note: your {file} was kept; a job needs Docker, runs `sh .labrun/run.sh`, and keeps the results in ci-report/"
            );
            output::message!("{note}");
        }
        let next = match &self.repository {
            Some(source) => localized!(
                "дальше: добавьте эти файлы в коммит и отправьте его; задание возьмёт labrun из {source} и запустит лабораторные, указанные в конце .labrun/run.sh",
                "next: commit and push these files; the job gets labrun from {source}, and runs the labs at the end of .labrun/run.sh"
            ),
            None => localized!(
                "дальше: задайте в настройках репозитория переменную LABRUN_SOURCE, адрес репозитория labrun; задание запустит лабораторные, указанные в конце .labrun/run.sh",
                "next: in the repository's settings, set the variable LABRUN_SOURCE to the address of labrun's repository; the job runs the labs at the end of .labrun/run.sh"
            ),
        };
        output::message!("{next}");
    }

    fn create_course(&self, globals: &Globals) -> Result<u8, CliError> {
        let files = labrun_course::create(&self.dir, locale::lang(), self.repository.as_ref())?;
        let [students, instructor] =
            [labrun_course::STUDENTS, labrun_course::INSTRUCTOR].map(|folder| self.dir.join(folder));
        match globals.json {
            true => output::json(&serde_json::json!({ "dir": self.dir, "files": files }))?,
            false => {
                output::print(&format!("{}\n{}\n", students.display(), instructor.display()))?;
                output::message!(
                    "{}",
                    localized!("дальше: прочитайте {}", "next: read {}", instructor.join("README.md").display())
                );
            }
        }
        Ok(exit::OK)
    }
}
