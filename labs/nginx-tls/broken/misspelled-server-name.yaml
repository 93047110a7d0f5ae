# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: misspelled-server-name
title:
  ru: Из-за опечатки в server_name отвечает сервер по умолчанию
  en: The default server answers because of a misspelled server_name
edits:
  - file: files/nginx.conf
    find: 'server_name blue.test'
    replace: 'server_name bleu.test'
only: hosts
diagnosis:
  by: check
  check: hosts
  verdict: fail
  says: the response contains “blue site”
