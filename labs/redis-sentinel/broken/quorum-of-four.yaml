# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: quorum-of-four
title:
  ru: Кворум больше числа Sentinel
  en: The quorum is larger than the number of Sentinels
edits:
  - file: files/sentinel.conf
    find: "}} 2"
    replace: "}} 4"
only: failover
diagnosis:
  by: check
  check: failover
  verdict: fail
  says: enough Sentinels for the quorum
