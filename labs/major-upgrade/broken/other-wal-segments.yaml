# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: other-wal-segments
title:
  ru: У старого кластера другой размер файлов WAL
  en: The old cluster has WAL files of another size
edits:
  - find: "[data-checksums, "
    replace: "[data-checksums, {wal-segsize: 8}, "
diagnosis:
  by: check
  check: pg-upgrade
  verdict: fail
  says: WAL segment sizes
