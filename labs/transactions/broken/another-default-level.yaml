# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: another-default-level
title:
  ru: По умолчанию транзакции работают на REPEATABLE READ
  en: Transactions run at REPEATABLE READ by default
edits:
  - find: 'isolation: read committed'
    replace: 'isolation: repeatable read'
only: read-committed
diagnosis:
  by: check
  check: read-committed
  verdict: fail
  says: b sees the committed transfer
