# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: root-for-alias
title:
  ru: Вместо alias написан root
  en: The shared folder has root instead of alias
edits:
  - file: files/nginx.conf
    find: 'alias shared/'
    replace: 'root shared/'
only: alias
diagnosis:
  by: check
  check: alias
  verdict: fail
  says: got 404
