# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: redirect-loses-the-query
title:
  ru: Перенаправление теряет параметры запроса
  en: The redirect loses the query
edits:
  - file: files/nginx.conf
    find: '$request_uri'
    replace: '$uri'
only: redirect
diagnosis:
  by: check
  check: redirect
  verdict: fail
  says: the redirect leads to
