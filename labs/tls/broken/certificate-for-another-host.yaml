# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: certificate-for-another-host
title:
  ru: Сертификат выдан на другое имя
  en: The certificate is for another host
edits:
  - find: "server: {days: 365}"
    replace: "server: {days: 365, hosts: [db.example.org]}"
diagnosis:
  by: check
  check: tls-postgres
  verdict: fail
  says: does not match host name
