name: labrun
on: [push, workflow_dispatch]
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # Another folder than `report`, which may have the report that you hand in.
      - name: Check the project
        run: sh .labrun/check.sh --to ci-report
        env:
          LABRUN_IMAGE: ${{ vars.LABRUN_IMAGE }}
          LABRUN_SOURCE: ${{ vars.LABRUN_SOURCE }}
      - name: Keep the report
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: report
          path: ci-report/
          if-no-files-found: ignore
