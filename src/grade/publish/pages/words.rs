//! The labels of the pages, in the language of the page.

use labrun_lab::localized;
use serde_json::{Value, json};

/// The labels by name.
pub fn words() -> Value {
    let mut words = of_students();
    for more in [of_course(), for_review()] {
        if let (Value::Object(all), Value::Object(more)) = (&mut words, more) {
            all.extend(more);
        }
    }
    words
}

fn of_students() -> Value {
    json!({
        "feedback": localized!("Результат", "Result"),
        "of": localized!("из", "of"),
        "points": localized!("баллы", "points"),
        "no_mark": localized!("без оценки", "no mark"),
        "first_problem": localized!(
            "Начните с первой непройденной проверки: остальные могут быть её следствием.",
            "Start with the first check that did not pass; the others may follow from it."
        ),
        "diagnosis": localized!("Что показал запуск", "What the run showed"),
        "logs": localized!("Журналы сервисов", "The logs of the services"),
        "so_far": localized!("пока", "so far"),
        "instructor": localized!("Преподаватель", "Instructor"),
        "by_instructor": localized!("оценил преподаватель", "graded by the instructor"),
        "access": localized!("Что нужно убрать", "What to remove"),
        "mistakes": localized!("Ошибки в файлах", "Mistakes in the files"),
        "warnings": localized!("Предупреждения", "Warnings"),
        "warnings_text": localized!(
            "Сами по себе они не снижают оценку, но могут объяснить непройденную проверку или помешать в настоящей системе.",
            "They cost no points by themselves, but can explain a failed check or cause problems in a real system."
        ),
        "to_do": localized!("Что делать:", "What to do:"),
        "why": localized!("Почему это важно", "Why this matters"),
        "checks": localized!("Проверки", "Checks"),
        "check": localized!("Проверка", "Check"),
        "result": localized!("Результат", "Result"),
        "reason": localized!("Причина", "Reason"),
        "questions": localized!("Контрольные вопросы", "Control questions"),
        "no_answer": localized!("нет ответа", "no answer"),
        "model": localized!("Образец ответа", "Model answer"),
        "correct": localized!("верно", "correct"),
        "wrong": localized!("неверно", "wrong"),
        "missing": localized!("нет ответа", "no answer"),
        "by_hand": localized!("оценит преподаватель", "the instructor will grade it"),
        "notes": localized!("Примечания", "Notes"),
        "late": localized!("сдано после срока", "submitted late"),
        "submitted": localized!("сдано", "submitted"),
    })
}

fn of_course() -> Value {
    json!({
        "overview": localized!("Результаты курса", "Results of the course"),
        "files_only": localized!("Проверка файлов", "Check of the files"),
        "graded": localized!("с оценкой", "with a mark"),
        "distribution": localized!("Распределение баллов", "Distribution of points"),
        "students": localized!("Студенты", "Students"),
        "student": localized!("Студент", "Student"),
        "passed": localized!("пройдено", "passed"),
        "failed": localized!("не пройдено", "failed"),
        "other": localized!("пропущено", "skipped"),
        "outages": localized!("Время без записи", "Time without writes"),
        "fault": localized!("Сбой", "Fault"),
        "path": localized!("Подключение", "Connection"),
        "count": localized!("число", "count"),
        "median": localized!("медиана", "median"),
        "frequent": localized!("Частые ошибки", "Frequent mistakes"),
        "example": localized!("Пример", "Example"),
        "attention": localized!("Требуют внимания", "Need attention"),
        "to_read": localized!("Ответы, которые нужно прочитать", "Answers to read"),
        "enter_points": localized!(
            "Впишите баллы в `points.csv` и повторите команду. До этого у этих работ нет оценки.",
            "Enter the points in `points.csv`, and repeat the command. Until then, these submissions have no mark."
        ),
        "same_answers": localized!("Почти одинаковые ответы", "Almost the same answers"),
        "same_answers_text": localized!(
            "У ответов может быть и общий источник, например отчёт. Баллы не снижены: причину выясняет преподаватель.",
            "The answers can also have a common source, such as the report. No points were deducted; the instructor decides."
        ),
        "details": localized!("подробно", "details"),
        "for_student": localized!("для студента", "for the student"),
        "hidden": localized!("скрытая", "hidden"),
        "attempts": localized!("Запуски", "Runs"),
        "run": localized!("Запуск", "Run"),
        "stored_run": localized!("Этот запуск хранится в папке", "This run is stored in the folder"),
        "same_run": localized!("Результаты одного запуска", "Results of the same run"),
        "same_run_text": localized!(
            "У двух независимых кластеров таких совпадений не бывает. Баллы не снижены: причину выясняет преподаватель.",
            "Two independent clusters never have these in common. No points were deducted; the instructor decides."
        ),
        "not_in_sheet": localized!("Работы студентов, которых нет в таблице оценок", "Submissions of students who are not in the grade sheet"),
        "without": localized!("Студенты без работы", "Students without a submission"),
        "not_graded": localized!("Ещё не проверены", "Not graded yet"),
        "no_result": localized!("Ещё без результата", "Without a result so far"),
        "ignored": localized!("Файлы, которые не относятся ни к одному студенту", "Files that belong to no student"),
    })
}

fn for_review() -> Value {
    json!({
        "review": localized!("За что потеряны баллы", "Where points were lost"),
        "review_text": localized!(
            "Работа может быть верной, даже если оценка уже есть. Откройте группу и выберите, сколько баллов вернуть её студентам.",
            "Work can be right even if it has lost points. Open a group, and choose how many of them its students get back."
        ),
        "doubtful": localized!("Принятые запросы, которые расходятся на других данных", "Accepted queries that differ on other data"),
        "doubtful_text": localized!(
            "На данных лабораторной эти запросы возвращают нужные строки, и баллы за них поставлены. Если задача не допускает \
             данных из примера, запрос верен.",
            "These queries return the right rows for the lab's data, and have their points. If the task rules out the data \
             of the example, the query is right."
        ),
        "differences": localized!("Между верным и неверным", "Between right and wrong"),
        "differences_text": localized!(
            "Пока вы не решите, у этих работ нет оценки. Решение о форме действует для всех студентов и задач. Если задача \
             не допускает данных из примера, запрос верен.",
            "These submissions have no mark until you decide. A decision about a form applies to all students and tasks. If \
             a task rules out the data of an example, the query is right."
        ),
        "give": localized!("Дать баллы:", "Give:"),
        "to_accept": localized!("Строка в lab.yaml, чтобы принимать всегда:", "The line in lab.yaml that always accepts this:"),
        "to_reject": localized!("чтобы не принимать:", "that rejects it:"),
        "decided_line": localized!(
            "Чтобы эти решения больше не понадобились, добавьте в lab.yaml строку:",
            "To need none of these decisions again, add this line to lab.yaml:"
        ),
        "untried": localized!("Не проверено на других данных", "Not tried on other data"),
        "give_back": localized!("Вернуть баллы:", "Give back:"),
        "keep": localized!("Оставить баллы:", "Let them keep:"),
        "all": localized!("все", "all"),
        "half": localized!("половину", "half"),
        "none": localized!("ничего", "none"),
        "points_hint": localized!("баллы или %", "points or %"),
        "comment_hint": localized!("комментарий для студентов", "a comment for the students"),
        "each_student": localized!("Решить для каждого студента", "Decide for each student"),
        "save": localized!("Сохранить points.csv", "Save points.csv"),
        "save_text": localized!(
            "Замените этим файлом `points.csv` рядом со страницей и повторите команду. Если вы правили тот файл вручную, \
             сначала повторите команду и обновите страницу: иначе ваши правки пропадут.",
            "Replace the `points.csv` beside this page with that file, and repeat the command. If you have edited it by hand, \
             first repeat the command and reload this page, or you lose those edits."
        ),
        "unsaved": localized!("Не сохранено решений:", "Unsaved decisions:"),
        "your_queries": localized!("Ваши запросы", "Your queries"),
        "your_rows": localized!("Строк у вас", "Your rows"),
        "other_data": localized!("Результаты расходятся, если в таблицах такие строки:", "The results differ if the tables have these rows:"),
        "query_error": localized!("На этих данных запрос завершается ошибкой", "With this data, the query fails"),
        "decided": localized!("решено", "decided"),
        "row_in_file": localized!("Строка в points.csv", "Row in points.csv"),
        "statements": localized!("Запросы студента", "The student's statements"),
        "file_errors": localized!("Ошибки в этом файле", "Errors in this file"),
        "own_rows": localized!("Строк у студента", "The student's rows"),
        "model_rows": localized!("Строк в образце", "The model's rows"),
    })
}
