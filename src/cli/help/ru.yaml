# The texts of `--help`, each with its translation. A text that several commands share stands under the first one.

# labrun
"Run labs about highly available PostgreSQL and verify the results":
  "Запуск и проверка лабораторных работ об отказоустойчивом PostgreSQL"
"Run the reference lab and write its report":
  "Выполнить образцовую лабораторную с отчётом"
"Verify your own compose project":
  "Проверить свой compose-проект"
"Plan a failover drill on a Patroni cluster":
  "Составить план учений для кластера Patroni"
"New to labrun? Its sources have a tutorial:":
  "Знакомство с labrun, по-английски:"
"Run a lab:":
  "Выполнить лабораторную:"
"Check your own project:":
  "Проверить свой проект:"
"Teach a class:":
  "Для преподавателя:"
"Work with a running cluster:":
  "Работа с запущенным кластером:"
"Inject faults into a running cluster:":
  "Сбои в запущенном кластере:"
"Read a stored run:":
  "Сохранённые прогоны:"
"Set up and troubleshoot:":
  "Настройка и поиск неполадок:"
"  Also: ":
  "  Ещё: "
"Exit codes:":
  "Коды завершения:"
"success; every check passed":
  "успех; все проверки пройдены"
"a check failed, or a lab or compose project has a mistake":
  "проверка не пройдена, или в лабораторной либо проекте есть ошибка"
"the command line or the lab is not valid":
  "неверная команда или лабораторная"
"no proof: checks were inconclusive or skipped":
  "ничего не доказано: проверки пропущены или не дали результата"
"the deployment, a node or this machine failed":
  "сбой развёртывания, узла или этого компьютера"
"another command is changing the deployment":
  "развёртывание занято другой командой"
"there is no such deployment, node or run":
  "такого развёртывания, узла или прогона нет"
"a different deployment with this name already exists":
  "это имя занято другим развёртыванием"
"PostgreSQL rejected a statement":
  "PostgreSQL отклонил запрос"
"130  interrupted":
  "130  прервано"
"Environment:":
  "Переменные окружения:"
"do not use colors, like --color never":
  "не использовать цвета, как с --color never"
"paths of these programs, if they are not installed from packages":
  "пути к программам, установленным не из пакетов"
"the newer version of PostgreSQL, for labs with an upgrade":
  "новая версия PostgreSQL для лабораторных с обновлением"
"precedes the names of the default base images, for a mirror or for own replacements":
  "префикс имён базовых образов: для зеркала или своих замен"
"take the nodes' addresses from 127.X.0.0/16 [default: 127.64 to 127.127]":
  "брать адреса узлов из 127.X.0.0/16 [по умолчанию: от 127.64 до 127.127]"

# The words of clap
"Usage:":
  "Вызов:"
"Print help (see more with '--help')":
  "Показать справку (подробная: '--help')"
"Print help":
  "Показать справку"
"Print version":
  "Показать версию"
"Print this message or the help of the given subcommand(s)":
  "Показать эту справку или справку о команде"
"[default:":
  "[по умолчанию:"
"[possible values:":
  "[возможные значения:"
"[env:":
  "[переменная:"
"error:":
  "ошибка:"
"tip:":
  "подсказка:"
"unexpected argument":
  "неизвестный аргумент"
"' found":
  "'"
"unrecognized subcommand":
  "неизвестная команда"
"a similar argument exists:":
  "есть похожий аргумент:"
"a similar value exists:":
  "есть похожее значение:"
"a similar subcommand exists:":
  "есть похожая команда:"
"some similar subcommands exist:":
  "есть похожие команды:"
"to pass '":
  "чтобы передать '"
"' as a value, use":
  "' как значение, напишите"
"invalid value":
  "недопустимое значение"
"' for '":
  "' для '"
"a value is required for":
  "не указано значение для"
" but none was supplied":
  ""
"the following required arguments were not provided:":
  "не указаны обязательные аргументы:"
"the argument '":
  "аргумент '"
"cannot be used with":
  "несовместим с"
"cannot be used multiple times":
  "нельзя указывать несколько раз"
"For more information, try":
  "Справку покажет"

# run
"Deploy a lab, verify it and write a report":
  "Развернуть лабораторную, проверить её и написать отчёт"
"Arguments:":
  "Аргументы:"
"A lab file, a folder that contains a lab.yaml, or the name of an included lab [default: the lab.yaml in the current folder, otherwise ha-postgres]":
  "Файл лабораторной, папка с lab.yaml или имя встроенной лабораторной [по умолчанию: lab.yaml из текущей папки, иначе ha-postgres]"
"Options:":
  "Параметры:"
"Where to run the nodes: as local processes or in Docker containers (DOCKER_HOST selects the engine) [default: as deployed, or local; docker for a lab with `compose`]":
  "Где запускать узлы: локальными процессами или в контейнерах Docker (его адрес задаёт DOCKER_HOST) [по умолчанию: как при развёртывании, иначе local; для лабораторной с `compose` — docker]"
"Possible values:":
  "Возможные значения:"
"Local processes":
  "Локальные процессы"
"Containers created by labrun":
  "Контейнеры, которые создаёт labrun"
"Add N to every published port [default: as deployed, or 0; `run` takes free ports if those are in use]":
  "Прибавить N к каждому опубликованному порту [по умолчанию: как при развёртывании, иначе 0; если порты заняты, `run` выберет свободные]"
"Do not publish any ports":
  "Не публиковать порты"
"Publish the ports after --no-publish, or on a computer whose other users could connect to them":
  "Опубликовать порты после --no-publish или на компьютере, где к ним могли бы подключиться другие пользователи"
"Publish ports on this address of the Docker host. A remote Docker host needs it: 0.0.0.0, or one of the host's addresses. Everyone who can reach the address can log in to the lab's servers, because the lab's passwords are not secret [default: as deployed, or 127.0.0.1]":
  "Публиковать порты на этом адресе хоста Docker. Для удалённого хоста он обязателен: 0.0.0.0 или один из адресов хоста. Пароли лабораторной не секретны, поэтому войти на её серверы сможет каждый, кому доступен адрес [по умолчанию: как при развёртывании, иначе 127.0.0.1]"
"The user that runs the nodes if labrun runs as root [default: postgres, or nobody if there is no such user]":
  "От какого пользователя запускать узлы, если labrun работает от root [по умолчанию: postgres, а если его нет — nobody]"
"Remove a new deployment if it does not become ready, instead of keeping it for inspection":
  "Если новое развёртывание не заработало, удалить его, а не оставлять для разбора"
"Delete the data of nodes that are no longer in the lab, and of an image's volume that a new volume replaces":
  "Удалить данные узлов, которых больше нет в лабораторной, и тома образа, который заменён новым томом"
"Delete the existing deployment with all its data, and create a new one":
  "Удалить существующее развёртывание со всеми данными и создать новое"
"Run only this part":
  "Выполнить только эту часть"
"Use the parts, checks and questions of another lab, which students do not have. The topology and the answers are still those of the lab itself":
  "Взять части, проверки и вопросы из другой лабораторной, которой нет у студентов. Топология и ответы остаются прежними"
"Print every step, instead of one line for each check":
  "Показывать каждый шаг, а не по строке на проверку"
"Run the lab N times, each time on a new deployment, and show how the outages vary and how many runs passed. A deployment that already exists is left alone":
  "Выполнить лабораторную N раз, каждый раз в новом развёртывании, и показать разброс перерывов и число успешных прогонов. Существующее развёртывание не меняется"
"Remove the deployment with its data at the end, if this command has created it. Its runs are kept":
  "В конце удалить развёртывание с данными, если его создала эта команда. Прогоны сохраняются"
"Like --clean if all checks pass; otherwise keep the deployment for inspection":
  "То же, что --clean, если все проверки пройдены; иначе оставить развёртывание для разбора"
"Print help (see a summary with '-h')":
  "Показать справку (краткая: '-h')"
"Global options:":
  "Общие параметры:"
"Folder for deployments and runs":
  "Папка для развёртываний и прогонов"
"Name of the deployment [default: the lab's name for a new one, otherwise the only one that exists]":
  "Имя развёртывания [по умолчанию: для нового — имя лабораторной, иначе единственное существующее]"
"Print JSON":
  "Выводить JSON"
"Language of the output: ru or en [default: from LABRUN_LANG, LC_ALL, LC_MESSAGES or LANG]":
  "Язык вывода: ru или en [по умолчанию: из LABRUN_LANG, LC_ALL, LC_MESSAGES или LANG]"
"When to use colors":
  "Когда использовать цвета"
"If the output is a terminal and NO_COLOR is not set":
  "При выводе в терминал, если не задана NO_COLOR"
"Always":
  "Всегда"
"Never":
  "Никогда"

# labs
"List the included labs: topic, audience and duration":
  "Показать встроенные лабораторные: тема, уровень, длительность"
"A lab to show in detail: a lab file, a folder that contains a lab.yaml, or the name of an included lab":
  "Какую лабораторную показать подробно: файл, папка с lab.yaml или имя встроенной"

# deploy
"Start a lab's nodes and wait until the cluster is ready":
  "Запустить узлы лабораторной и дождаться готовности кластера"
"Print what was edited and what would be done, and change nothing":
  "Показать правки и план действий, ничего не меняя"
"Examples:":
  "Примеры:"
"Start the lab in this folder, or else the reference lab":
  "Запустить лабораторную из этой папки, а без неё — образцовую"
"Start your own lab in containers":
  "Запустить свою лабораторную в контейнерах"
"After an edit of a running lab, show what would change":
  "Показать, что изменится после правки запущенной лабораторной"
"Move the published ports, if they are in use":
  "Сдвинуть опубликованные порты, если они заняты"

# verify
"Run the checks, with real faults and a workload":
  "Выполнить проверки с настоящими сбоями и нагрузкой"
"The lab that contains the checks [default: the deployed lab; with --attach the reference lab]":
  "Лабораторная с проверками [по умолчанию: развёрнутая, а с --attach — образцовая]"
"Use a cluster that labrun did not start: compose:DIR, docker:PROJECT, or a file of endpoints (see docs/operators/attach.md)":
  "Работать с кластером, который запущен без labrun: compose:DIR, docker:PROJECT или файл с адресами (см. docs/operators/attach.md)"

# steps
"List the parts, checks and steps of a lab":
  "Показать части, проверки и шаги лабораторной"
"The lab [default: the deployed lab, with the progress of step-by-step mode]":
  "Лабораторная [по умолчанию: развёрнутая, с отметками о пройденных шагах]"
"List the steps for a cluster that labrun did not start; see `labrun step`":
  "Показать шаги для кластера, который запущен без labrun; см. `labrun step`"

# step
"Run a lab step by step":
  "Выполнять лабораторную по шагам"
"Show the next step without running it":
  "Показать следующий шаг, не выполняя его"
"Repeat the step that did not pass, or with CHECK, restart that check":
  "Повторить непройденный шаг или начать заново проверку CHECK"
"Continue to a part, a check or CHECK/STEP, or to the first step that does not pass":
  "Продолжить до части, проверки, шага CHECK/STEP или до первого непройденного шага"
"Continue to the end, or to the first step that does not pass":
  "Продолжить до конца или до первого непройденного шага"
"End step-by-step mode: stop the clients, undo faults and store the run":
  "Выйти из пошагового режима: остановить клиентов, отменить сбои и сохранить прогон"
"End step-by-step mode automatically after this time without a request":
  "Выйти из пошагового режима, если столько времени нет команд"

# quiz
"Answer a lab's control questions, with explanations":
  "Ответить на контрольные вопросы и прочитать пояснения"
"Your compose project. Some answers depend on it [default: the project that `labrun export` writes]":
  "Ваш compose-проект. От него зависят некоторые ответы [по умолчанию: проект, который создаёт `labrun export`]"

# destroy
"Remove a deployment with its processes and data; runs are kept":
  "Удалить развёртывание с процессами и данными; прогоны остаются"
"Remove all deployments in the output folder":
  "Удалить все развёртывания в папке --output"

# check
"Check your project or homework and write the report to hand in":
  "Проверить проект или домашнюю работу и написать отчёт для сдачи"
"The folder with your compose project, or with the files that the lab asks for":
  "Папка с вашим compose-проектом или с файлами, которых требует лабораторная"
"The lab with the checks [default: ha-postgres]":
  "Лабораторная с проверками [по умолчанию: ha-postgres]"
"The folder for the report. Files that you have changed are never overwritten [default: report, in the project]":
  "Папка для отчёта. Изменённые вами файлы не перезаписываются [по умолчанию: report в папке проекта]"
"Your name, for the title of the report to hand in":
  "Ваше имя для заголовка отчёта"
"Your group or class":
  "Ваша группа"
"The name of your instructor":
  "Имя преподавателя"
"Also print the report, with Chromium, Chrome or Edge":
  "Также напечатать отчёт с помощью Chromium, Chrome или Edge"
"The time limit of a run with its downloads and builds, in minutes":
  "Сколько минут может длиться запуск вместе со скачиванием и сборкой"
"Leave the copy running, to look into it":
  "Оставить копию запущенной, чтобы заглянуть в неё"
"Only remove the copy that --keep has left":
  "Только удалить копию, оставшуюся после --keep"
"Check the Patroni cluster in this folder's compose project":
  "Проверить кластер Patroni из compose-проекта в этой папке"
"Check a project for another included lab":
  "Проверить проект для другой встроенной лабораторной"
"You have only solution.sql, and your instructor's lab is in ../sql-lab":
  "У вас только solution.sql, а лабораторная преподавателя лежит в ../sql-lab"
"Write the report in Russian, with your name":
  "Написать отчёт по-русски, с вашим именем"

# lint
"Find mistakes in a compose project without starting it":
  "Найти ошибки в compose-проекте, не запуская его"
"The folder of the compose project":
  "Папка compose-проекта"
"A compose file, as for `docker compose -f`; repeat it to merge several. The path is relative to the current folder or to DIR":
  "Файл compose, как в `docker compose -f`; повторите параметр, чтобы объединить несколько. Путь отсчитывается от текущей папки или от DIR"
"Treat warnings as errors":
  "Считать предупреждения ошибками"
"Also report published ports that are in use on this machine. Without this option, the result does not depend on the machine":
  "Сообщать и о портах, занятых на этом компьютере. Без этого параметра результат от компьютера не зависит"
"Leave out the findings of a rule, such as store-server-count; repeat it, or separate several with commas":
  "Не применять правило, например store-server-count; несколько правил перечислите через запятую"

# import
"Create a lab from a compose project":
  "Создать лабораторную из compose-проекта"
"The folder for the new lab; it must be empty or not exist yet":
  "Папка для новой лабораторной: пустая или ещё не созданная"
"Also import the services beside a cluster with Patroni. The lab then needs --backend docker":
  "Импортировать и сервисы, которые работают рядом с кластером Patroni. Лабораторной тогда нужен --backend docker"

# init
"Create a new lab, or a whole course":
  "Создать лабораторную или целый курс"
"The lab to start from: the short `cluster`, `three-hosts`, `fast-hosts`, `two-sites` or `minimal`; `application` for your own program; for students' work `grading`, `app-db` or `sql`; or one that `labrun labs` lists":
  "С чего начать: короткие `cluster`, `three-hosts`, `fast-hosts`, `two-sites` или `minimal`; `application` для своей программы; для работ студентов `grading`, `app-db` или `sql`; либо лабораторная из `labrun labs`"
"With `--from application`: your project's compose file. The lab then runs a copy of that project; can be repeated":
  "С `--from application`: файл compose вашего проекта. Тогда лабораторная запускает копию этого проекта; можно повторять"
"Create a course instead: a folder for students, with included labs as tasks, and one for instructors, with solutions":
  "Создать курс: папку для студентов с заданиями из встроенных лабораторных и папку для преподавателей с решениями"
"Instead, add to the repository in DIR what runs `labrun check` on GitHub, on GitLab and in a devcontainer; beside a lab with the check `application`, a job that runs that lab. No file is overwritten":
  "Только добавить в репозиторий DIR файлы для запуска `labrun check` на GitHub, GitLab и в devcontainer, а рядом с лабораторной с проверкой `application` — задание, которое её запускает. Существующие файлы не перезаписываются"
"Instead, write the copy of an SQL homework for students: its project and tasks, without the model queries":
  "Только записать копию домашней работы по SQL для студентов: проект и задачи без запросов-образцов"
"With --ci or --course: the Git repository from which CI jobs build labrun [default: with the launcher, the origin of its clone]":
  "С --ci или --course: Git-репозиторий, из которого задания CI собирают labrun [по умолчанию: при запуске через ./labrun — origin его клона]"

# validate
"Report all mistakes in labs and checks, with their locations":
  "Показать все ошибки в лабораторных и проверках"
"Lab files, check files, templates of a lab (NAME.j2), folders that contain a lab.yaml, or names of included labs":
  "Файлы лабораторных и проверок, шаблоны (NAME.j2), папки с lab.yaml или имена встроенных лабораторных"

# mutate
"Test a lab's checks on copies of it with one known mistake each":
  "Испытать проверки на копиях лабораторной с известными ошибками"
"Run only these mutants":
  "Запустить только этих мутантов"
"List the mutants without running them":
  "Показать мутантов, не запуская их"
"Where to run the nodes: as local processes or in Docker containers. Mutants with `by_hand` need local processes":
  "Где запускать узлы: локальными процессами или в контейнерах Docker. Мутантам с `by_hand` нужны локальные процессы"
"Number of mutants to run in parallel [default: half the number of processors]":
  "Сколько мутантов запускать одновременно [по умолчанию: половина числа процессоров]"
"Instead, grade copies of this right solution with one change each. It shows the changes that keep all points, and the conditions that were never false. An interrupted call can be repeated":
  "Оценить копии этого верного решения с одним изменением в каждой. Показывает изменения, за которые не сняты баллы, и условия, которые ни разу не нарушились. Прерванную команду можно повторить"
"With --project: the number of changes to try":
  "С --project: сколько изменений попробовать"
"With --project: the number that selects the changes":
  "С --project: число, от которого зависит выбор изменений"
"With --project: the instructor's lab, with hidden checks":
  "С --project: лабораторная преподавателя со скрытыми проверками"

# export
"Write a lab as a project that runs without labrun":
  "Сохранить лабораторную как проект, который работает без labrun"
"Commands:":
  "Команды:"

# export compose
"Write a compose project: docker-compose.yml, the Dockerfiles, the nodes' files and a README. Clusters get Patroni":
  "Создать compose-проект: docker-compose.yml, файлы Dockerfile, файлы узлов и README. В кластерах будет Patroni"
"The folder for the project; it must be empty or not exist yet":
  "Папка для проекта: пустая или ещё не созданная"
"A lab file, a folder that contains a lab.yaml, or the name of an included lab":
  "Файл лабораторной, папка с lab.yaml или имя встроенной лабораторной"

# export template
"Copy a built-in template of the report or of a node's file into a lab, where you can change it":
  "Скопировать встроенный шаблон отчёта или файла узла в лабораторную, чтобы изменить его"
"Its name, such as report, words, page, checks/failover, questions/restart or config/haproxy.cfg":
  "Имя шаблона, например report, words, page, checks/failover, questions/restart или config/haproxy.cfg"
"The lab's folder":
  "Папка лабораторной"

# grade
"Grade the submissions of a course":
  "Оценить работы студентов"
"The folder or archive with the submissions, as downloaded from Moodle, Canvas, Gradescope or Classroom 50":
  "Папка или архив с работами, скачанными из Moodle, Canvas, Gradescope или Classroom 50"
"The lab that students have [default: ha-postgres]":
  "Лабораторная, выданная студентам [по умолчанию: ha-postgres]"
"The instructor's lab, with hidden checks and accepted answers":
  "Лабораторная преподавателя со скрытыми проверками и верными ответами"
"Grade the labs of a course: the instructor's folder that `labrun init --course` created, or one of the labs in it":
  "Оценить лабораторные курса: папка преподавателя из `labrun init --course` или одна из лабораторных в ней"
"The folder for the results":
  "Папка для результатов"
"The grade sheet that you exported from Moodle or Canvas. The completed one is written to upload/":
  "Ведомость, выгруженная из Moodle или Canvas. Заполненная появится в upload/"
"The title of its column for the marks, if there are several":
  "Заголовок её столбца для оценок, если таких несколько"
"The members of teams: the groups that you exported from Canvas, or a table with the columns `team` and `student` [default: the column Group of Moodle's sheet]":
  "Состав команд: группы, выгруженные из Canvas, или таблица со столбцами `team` и `student` [по умолчанию: столбец Group ведомости Moodle]"
"The separator in marks.csv, course.csv and points.csv. Excel expects a semicolon where numbers have a decimal comma [default: `;` in Russian, otherwise `,`]":
  "Разделитель в marks.csv, course.csv и points.csv. Там, где дроби пишут через запятую, Excel ждёт точку с запятой [по умолчанию: `;` для русского языка, иначе `,`]"
"Only check the files. The marks then only show whether there are mistakes":
  "Проверить только файлы. Оценки тогда показывают лишь, есть ли ошибки"
"Grade only a part of the submissions: 2/5 is every fifth one, beginning with the second [default: from the variables of a Slurm array or of GitLab's `parallel`]":
  "Оценить часть работ: 2/5 — каждую пятую, начиная со второй [по умолчанию: из переменных массива Slurm или `parallel` в GitLab]"
"Grade this student again, given by name or folder. Can be repeated":
  "Заново оценить студента с этим именем или папкой. Параметр можно повторять"
"Replace marks that change, also your own in the sheet. Without this option, they are only shown":
  "Заменить изменившиеся оценки, в том числе ваши в таблице оценок. Без этого параметра они только показываются"
"Run this many clusters at the same time [default: as many as the free processor time and memory allow]":
  "Сколько кластеров запускать одновременно [по умолчанию: сколько позволяют свободные процессоры и память]"
"The time limit of a run, in minutes":
  "Сколько минут может длиться запуск"
"Where clusters run: docker (in the containers of the project) or local (no image is built) [default: docker]":
  "Где запускать кластеры: docker (в контейнерах проекта) или local (образы не собираются) [по умолчанию: docker]"
"Also run the submissions that labrun cannot keep from this computer's services":
  "Запускать и те работы, от которых labrun не может закрыть службы этого компьютера"
"Combine the results of several machines instead":
  "Только объединить результаты с нескольких компьютеров"
"Grade compose projects for the reference lab":
  "Оценить compose-проекты для образцовой лабораторной"
"Grade your own assignment, such as an SQL homework":
  "Оценить работы по своему заданию, например по SQL"
"Also fill in the grade sheet from Moodle":
  "Заодно заполнить ведомость Moodle"
"Grade a course from `labrun init --course`":
  "Оценить курс, созданный командой `labrun init --course`"

# schema
"Print the JSON Schema of the lab format or of a run's files":
  "Вывести JSON Schema лабораторной или файлов прогона"
"The kind of file":
  "Вид файла"
"a file in checks/":
  "файл в checks/"
"a file in a lab's folder broken/":
  "файл в папке broken/ лабораторной"
"a file of endpoints for `verify --attach`":
  "файл с адресами для `verify --attach`"
"run.json of a run":
  "run.json прогона"
"a line of events.jsonl or of `verify --json`":
  "строка events.jsonl или вывода `verify --json`"
"series.json of `run --repeat`":
  "series.json после `run --repeat`"

# status
"Show roles, replication lag, nodes and HAProxy's view":
  "Показать роли, отставание реплик, узлы и состояние HAProxy"

# watch
"Show the same live, with workload and faults":
  "Показывать то же в реальном времени, с нагрузкой и сбоями"
"Time between updates":
  "Время между обновлениями"
"Exit after N updates [default: run until Ctrl-C]":
  "Выйти после N обновлений [по умолчанию: работать до Ctrl-C]"
"Show the lab in the browser, with buttons for faults and for the steps of the lab":
  "Показать лабораторную в браузере, с кнопками для сбоев и шагов"
"With --open: the address at which the page is available [default: only this computer]":
  "С --open: адрес, на котором доступна страница [по умолчанию: только этот компьютер]"
"With --open: the port of the page [default: a free one]":
  "С --open: порт страницы [по умолчанию: любой свободный]"

# logs
"Print a node's log":
  "Показать журнал узла"
"A node or a role: leader, sync_standby, replica, proxy, dcs":
  "Узел или роль: leader, sync_standby, replica, proxy, dcs"
"Keep printing new lines":
  "Выводить новые строки по мере появления"
"Print only the last N lines":
  "Показать только последние N строк"

# sql
"Run SQL (psql is not needed)":
  "Выполнить SQL (psql не нужен)"
"One or more statements, run as one transaction; `-` reads them from stdin":
  "Один или несколько запросов, которые выполняются в одной транзакции; `-` читает их из stdin"
"Read the statements from this file, in UTF-8 or UTF-16":
  "Прочитать запросы из этого файла в UTF-8 или UTF-16"
"Where to run them: proxy, proxy:NAME (another entry point), pooler, pooler:admin (the console of PgBouncer), leader, sync_standby, replica, a role in another cluster (leader@CLUSTER), or a node [default: the proxy, or the leader if there is no proxy]":
  "Где их выполнить: proxy, proxy:NAME (другая точка входа), pooler, pooler:admin (консоль PgBouncer), leader, sync_standby, replica, роль в другом кластере (leader@CLUSTER) или узел [по умолчанию: proxy, а если его нет — leader]"
"The database [default: postgres]":
  "База данных [по умолчанию: postgres]"
"The user, whose password is in the variable PGPASSWORD [default: the superuser]":
  "Пользователь; его пароль берётся из переменной PGPASSWORD [по умолчанию: суперпользователь]"
"Timeout in seconds, for connecting and then for the statements":
  "Сколько секунд ждать подключения, а затем запросов"
"Use a session that stays open, with its settings and its transaction, for further commands with this name and target. It ends after 10 minutes without a command":
  "Оставить сеанс открытым, с его настройками и транзакцией, для следующих команд с тем же именем и узлом. Он закроется через 10 минут без команд"
"Return as soon as the server says that the statements wait for another session. They keep waiting":
  "Завершиться, как только сервер сообщит, что запросы ждут другой сеанс. Они продолжат ждать"
"Get the result of the statements that --blocks has left in the session":
  "Получить результат запросов, оставшихся в сеансе после --blocks"
"Close that session, and cancel the statements that wait in it":
  "Закрыть этот сеанс и отменить запросы, которые в нём ждут"

# exec
"Run a program on a node":
  "Выполнить программу на узле"
"The program and its arguments. It gets no input, and its output is printed when it has ended":
  "Программа и её аргументы. Ввода она не получает, а вывод появится после её завершения"
"Timeout in seconds":
  "Сколько секунд ждать"

# config
"Show or change the cluster's dynamic configuration":
  "Показать или изменить динамические настройки кластера"

# config show
"Print the configuration (default)":
  "Показать настройки (по умолчанию)"

# config set
"Change settings, and wait until the change is active":
  "Изменить настройки и дождаться, пока они вступят в силу"
"Settings with their new values, such as ttl=20 or postgresql.parameters.work_mem=8MB. A value is YAML; null removes a setting":
  "Настройки с новыми значениями, например ttl=20 или postgresql.parameters.work_mem=8MB. Значения записываются на YAML; null удаляет настройку"

# drill
"Rehearse failovers on a Patroni cluster and measure the outages":
  "Отработать смену лидера в кластере Patroni и измерить перерывы"
"A Patroni file or folder, the address of a member's REST API (http://db1:8008), or an endpoints file":
  "Файл или папка настроек Patroni, адрес REST API узла (http://db1:8008) или файл с адресами"
"Agree to the plan for a cluster that labrun did not start. Otherwise labrun asks in a terminal before it risks any damage":
  "Согласиться с планом для кластера, который запустил не labrun. Иначе перед опасными действиями labrun спрашивает в терминале"
"Go on even if the faults delete the rows of unlogged tables":
  "Продолжать, даже если сбои удалят строки нежурналируемых таблиц"
"Write the discovered cluster as an endpoints file, without passwords":
  "Записать найденный кластер в файл с адресами, без паролей"
"Also write the results to this file as JUnit XML":
  "Также записать результаты в этот файл в формате JUnit XML"
"An address that clients write to: HOST:PORT, or a libpq string with several hosts. Can be repeated":
  "Адрес, по которому пишут клиенты: HOST:PORT или строка libpq с несколькими хостами. Параметр можно повторять"
"Faults of the leader, separated by commas. All but switchover and restart need --ssh":
  "Сбои лидера через запятую. Всем, кроме switchover и restart, нужен --ssh"
"The member that the switchover promotes [default: the one with the highest failover_priority]":
  "Узел, который станет лидером при плановом переключении [по умолчанию: с наибольшим failover_priority]"
"Fail if clients cannot write for longer than this, such as 30s":
  "Самый долгий допустимый перерыв в записи, например 30s"
"Fail if a fault loses more acknowledged writes than this [default: 0]":
  "Сколько подтверждённых записей можно потерять при одном сбое [по умолчанию: 0]"
"Accept that writes stop until labrun undoes a crash or a hang, or that standbys refuse the writes of clients":
  "Допустить, что при crash или hang запись стоит до отмены сбоя или что реплики отклоняют записи клиентов"
"Go on even if the faults destroy a replication slot that is in use":
  "Продолжать, даже если сбои уничтожат используемый слот репликации"
"Refuse any cluster with another scope":
  "Не работать с кластером, у которого другой scope"
"Logins:":
  "Учётные данные:"
"The database user; it need not be a superuser [default: from PGUSER or the Patroni file]":
  "Пользователь базы данных, не обязательно суперпользователь [по умолчанию: из PGUSER или файла Patroni]"
"The database for the drill's table [default: from PGDATABASE, otherwise postgres]":
  "База данных для таблицы учений [по умолчанию: из PGDATABASE, иначе postgres]"
"A file with that user's password [default: from PGPASSWORD, the Patroni file or ~/.pgpass]":
  "Файл с паролем этого пользователя [по умолчанию: из PGPASSWORD, файла Patroni или ~/.pgpass]"
"The user of the REST API [default: from PATRONI_RESTAPI_USERNAME or the Patroni file]":
  "Пользователь REST API [по умолчанию: из PATRONI_RESTAPI_USERNAME или файла Patroni]"
"A file with that user's password [default: from PATRONI_RESTAPI_PASSWORD or the Patroni file]":
  "Файл с паролем этого пользователя [по умолчанию: из PATRONI_RESTAPI_PASSWORD или файла Patroni]"
"The authority of the servers' certificates [default: from the Patroni file, otherwise the system's]":
  "Удостоверяющий центр сертификатов серверов [по умолчанию: из файла Patroni, иначе системный]"
"A client certificate":
  "Сертификат клиента"
"The key of the client certificate":
  "Ключ сертификата клиента"
"Do not verify the servers' certificates":
  "Не проверять сертификаты серверов"
"Nodes:":
  "Узлы:"
"Control the nodes with ssh as this user, who needs sudo without a password":
  "Управлять узлами по ssh от этого пользователя; ему нужен sudo без пароля"
"The port of ssh":
  "Порт ssh"
"A configuration file for ssh, like its option -F":
  "Файл настроек ssh, как в его параметре -F"
"The systemd unit [default: the active one of patroni and labrun-agent]":
  "Служба systemd [по умолчанию: patroni или labrun-agent, смотря какая запущена]"
"When a node undoes a fault by itself [default: twice the ttl, and 60s]":
  "Через какое время узел сам отменит сбой [по умолчанию: два ttl и ещё 60s]"

# stop
"Stop nodes cleanly with SIGTERM, like `docker stop`":
  "Штатно остановить узлы сигналом SIGTERM, как `docker stop`"
"Nodes or roles: leader, sync_standby, replica, proxy, pooler, dcs. In a lab with several clusters, also leader@CLUSTER. host:NAME and zone:NAME mean all nodes there":
  "Узлы или роли: leader, sync_standby, replica, proxy, pooler, dcs. Если кластеров несколько, то и leader@CLUSTER. host:NAME и zone:NAME означают все узлы хоста или зоны"

# start
"Start stopped nodes":
  "Запустить остановленные узлы"

# kill
"Kill all processes of nodes with SIGKILL":
  "Убить все процессы узлов сигналом SIGKILL"

# restart
"Stop nodes cleanly, then start them again":
  "Штатно остановить узлы и запустить снова"

# fault
"Inject any other fault":
  "Внести любой другой сбой"
"The fault; `labrun faults` lists them":
  "Сбой; их список показывает `labrun faults`"
"Send SIGTERM to the node's service, like `docker stop`: a clean shutdown":
  "Послать сервису узла SIGTERM, как `docker stop`: штатная остановка"
"Send SIGKILL to all processes of the node":
  "Послать SIGKILL всем процессам узла"
"Start a node that was stopped or killed":
  "Запустить остановленный или убитый узел"
"Stop, then start":
  "Остановить и запустить"
"Replace the node's container. Only named volumes and mounted files stay. On `all`, it is `docker compose down` and `up`":
  "Пересоздать контейнер узла. Остаются только именованные тома и подключённые файлы. Для `all` это `docker compose down` и `up`"
"Send SIGKILL to the postmaster. The agent keeps running":
  "Послать SIGKILL процессу postmaster. Агент продолжает работать"
"Send SIGSTOP to all processes of PostgreSQL. The agent keeps running":
  "Послать SIGSTOP всем процессам PostgreSQL. Агент продолжает работать"
"Send SIGSTOP to the agent. PostgreSQL keeps running":
  "Послать SIGSTOP агенту. PostgreSQL продолжает работать"
"Send SIGSTOP to all processes of the node, like `docker pause`":
  "Послать SIGSTOP всем процессам узла, как `docker pause`"
"Block the traffic between the node and all others. labrun can still reach it":
  "Отрезать узел от всех остальных. Для labrun он остаётся доступен"
"Block the traffic between two nodes, in both directions or in one":
  "Разорвать связь двух узлов в обе стороны или в одну"
"Delay packets between two nodes, or drop some of them":
  "Задерживать или частично терять пакеты между двумя узлами"
"Undo all faults of the node, or of `all` nodes":
  "Отменить все сбои узла, а с `all` — всех узлов"
"Nodes or roles to inject it into; `dcs` means every server of the DCS, `all@CLUSTER` every PostgreSQL node of a cluster, and `host:NAME` or `zone:NAME` all nodes there":
  "Узлы или роли для сбоя; `dcs` — все серверы DCS, `all@CLUSTER` — все узлы PostgreSQL кластера, `host:NAME` и `zone:NAME` — все узлы хоста или зоны"
"For cut and slow: the other end of the connection":
  "Для cut и slow: другой конец связи"
"For cut and slow: only affect traffic from NODE to the other end":
  "Для cut и slow: затронуть только пакеты от NODE к другому концу"
"For slow: delay each packet by this time, such as 200ms":
  "Для slow: задержка каждого пакета, например 200ms"
"For slow: drop this percentage of the packets":
  "Для slow: сколько процентов пакетов терять"

# faults
"List the faults: what each does, tests and needs":
  "Показать сбои: что каждый делает, проверяет и требует"

# heal
"Undo every fault that is still in effect":
  "Отменить все действующие сбои"

# report
"Write the report of a run":
  "Написать отчёт о прогоне"
"Name or folder of the run [default: the newest]":
  "Имя или папка прогона [по умолчанию: последний]"
"Print the results in this format on stdout, instead of the paths of the report. The run's folder can then be read-only. `pdf` instead adds report.pdf to the folder of `--to`":
  "Вывести результаты в этом формате вместо путей к отчёту. Папка прогона тогда может быть доступна только для чтения. `pdf` ничего не выводит, а добавляет report.pdf в папку `--to`"
"The report to hand in, printed by Chromium, Chrome or Edge":
  "Отчёт для сдачи, напечатанный с помощью Chromium, Chrome или Edge"
"Test Anything Protocol":
  "Формат TAP"
"Markdown for $GITHUB_STEP_SUMMARY":
  "Markdown для $GITHUB_STEP_SUMMARY"
"Points for Gradescope: results.json":
  "Баллы для Gradescope: results.json"
"Points for PrairieLearn: results.json":
  "Баллы для PrairieLearn: results.json"
"Points for Classroom 50: result.json":
  "Баллы для Classroom 50: result.json"
"Also write the complete report with the details of hidden checks (`--checks`), to the folder `complete/` of the run":
  "Также записать в папку `complete/` прогона полный отчёт с подробностями скрытых проверок (`--checks`)"
"Take the templates from this lab [default: the run's lab if it still exists, otherwise those that the run has stored]":
  "Взять шаблоны из этой лабораторной [по умолчанию: из лабораторной прогона, а если её уже нет — сохранённые в прогоне]"
"Write the report to hand in into this folder: README.md, its pictures, evidence.md and by-hand.md. Files that you have changed are never overwritten":
  "Записать в эту папку отчёт для сдачи: README.md, рисунки, evidence.md и by-hand.md. Изменённые вами файлы не перезаписываются"

# compare
"Compare two runs or two series of runs":
  "Сравнить два прогона или две серии прогонов"
"The first one: the name or folder of a run, or the folder of a series":
  "Что сравнивать: имя или папка прогона либо папка серии"
"The second one":
  "С чем сравнивать"
"Names to show for the two":
  "Как их подписать"
"The folder for compare.md and compare.svg [default: ./output/compare]":
  "Папка для compare.md и compare.svg [по умолчанию: ./output/compare]"

# recheck
"Evaluate a run's histories again with the current checkers":
  "Заново проверить истории операций прогона текущей версией"

# doctor
"Check this machine's programs, ports, disk space and limits":
  "Проверить программы, порты, диск и лимиты этого компьютера"
"Check the programs and ports that this lab needs [default: the lab.yaml in the current folder, otherwise ha-postgres]":
  "Проверить программы и порты, которые нужны этой лабораторной [по умолчанию: lab.yaml из текущей папки, иначе ha-postgres]"
"Add N to every published port":
  "Прибавить N к каждому опубликованному порту"
"Where the nodes will run: as local processes or in Docker containers":
  "Где будут работать узлы: локальными процессами или в контейнерах Docker"

# explain
"Explain an error code or a rule of the linter":
  "Объяснить код ошибки или правило линтера"
"The error code, such as LR0701, or the rule, such as ignored-key [default: list all codes]":
  "Код ошибки, например LR0701, или правило, например ignored-key [по умолчанию: показать все коды]"

# images
"Build, list or remove replacements for the official images":
  "Собрать, показать или удалить замены официальных образов"
"Use the official names, such as postgres:15, instead of labrun/postgres:15. Compose projects need them, and all your other projects then get these images too":
  "Использовать официальные имена, например postgres:15 вместо labrun/postgres:15. Они нужны проектам compose, но эти образы получат и все остальные ваши проекты"

# images build
"Build the images that are missing or outdated":
  "Собрать недостающие и устаревшие образы"
"Also replace images that labrun did not build. They stay in the engine without a name":
  "Заменить и образы, которые собрал не labrun. Они останутся в Docker без имени"

# images list
"List the images (default)":
  "Показать образы (по умолчанию)"

# images remove
"Remove the images that labrun built":
  "Удалить образы, которые собрал labrun"

# completions
"Print shell completions":
  "Вывести скрипт автодополнения для оболочки"
"The shell":
  "Оболочка"
