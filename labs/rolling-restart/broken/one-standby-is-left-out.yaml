# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: one-standby-is-left-out
title:
  ru: "Вторую реплику не перезапустили: дважды перезапущена первая"
  en: "The second standby is not restarted; the first is restarted twice"
edits:
  - file: checks/rolling-restart.yaml
    find: "      do: restart\n      on: \"{{ other }}\"\n"
    replace: "      do: restart\n      on: \"{{ one }}\"\n"
only: rolling
diagnosis:
  by: check
  check: rolling-restart
  verdict: fail
  says: max_connections has the new value
