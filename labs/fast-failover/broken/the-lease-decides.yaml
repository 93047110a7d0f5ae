# yaml-language-server: $schema=../../../schema/mutant.schema.json
mutant: labrun/v1
name: the-lease-decides
title:
  ru: "Досрочная замена выключена, и лидера убивают, не проверив это"
  en: "Early takeovers are off, and the leader is killed without checking that"
edits:
  - find: "with: {mode: quorum}"
    replace: "with: {mode: quorum, takeover_after: 0}"
  - file: checks/early-takeover.yaml
    find: "json.takeover_group | default([]) | length == 2"
    replace: "status == 200"
only: quorum
diagnosis:
  by: check
  check: quorum-takeover
  verdict: fail
  says: "waited for the lease to expire"
