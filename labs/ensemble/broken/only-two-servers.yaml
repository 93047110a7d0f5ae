# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: only-two-servers
title:
  ru: "В ансамбле два сервера, и один оставшийся не составляет большинства"
  en: "The ensemble has two servers, and the one that remains is no majority"
edits:
  - find: "    zoo-3:\n      kind: zookeeper\n"
    replace: ""
  - find: "needs: [zoo-1, zoo-2, zoo-3]"
    replace: "needs: [zoo-1, zoo-2]"
  - find: "needs: [zoo-1, zoo-2, zoo-3, pg-a]"
    replace: "needs: [zoo-1, zoo-2, pg-a]"
only: leader-lost
diagnosis:
  by: check
  check: ensemble-leader-lost
  verdict: fail
  says: the store answers without
