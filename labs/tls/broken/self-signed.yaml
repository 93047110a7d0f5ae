# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: self-signed
title:
  ru: Сертификат не подписан удостоверяющим центром
  en: The certificate authority has not signed the certificate
edits:
  - find: "server: {days: 365}"
    replace: "server: {days: 365, self_signed: true}"
diagnosis:
  by: check
  check: tls-postgres
  verdict: fail
  says: certificate verify failed
