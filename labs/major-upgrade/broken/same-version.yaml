# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: same-version
title:
  ru: У нового кластера старая версия
  en: The new cluster has the old version
edits:
  - find: "version: new"
    replace: "version: old"
diagnosis:
  by: check
  check: logical-upgrade
  verdict: fail
  says: clusters have the same version
