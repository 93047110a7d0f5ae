# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: certificate-for-one-name
title:
  ru: Сертификат выдан только для одного из двух имён
  en: The certificate has only one of the two names
edits:
  - find: '[red.test, blue.test]'
    replace: '[red.test]'
only: https
diagnosis:
  by: check
  check: https
  verdict: fail
  says: is not for the name blue.test
