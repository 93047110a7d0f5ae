# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: the-wrong-rows-are-saved
title:
  ru: Сохранены строки нового лидера, а не старого
  en: The new leader's rows are saved instead of the old leader's
edits:
  - file: checks/forked-timelines.yaml
    find: "      on: \"{{ old_leader }}\"\n      run: SELECT quote_literal"
    replace: "      on: \"{{ new_leader }}\"\n      run: SELECT quote_literal"
diagnosis:
  by: check
  check: forked-timelines
  verdict: fail
  says: only David's seat 4 is restored
