# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: renewed-for-a-week
title:
  ru: Новый сертификат действует только неделю
  en: The new certificate is valid for only one week
edits:
  - find: "renewed: {days: 90}"
    replace: "renewed: {days: 7}"
diagnosis:
  by: check
  check: certificate-expired
  verdict: fail
  says: will soon expire
