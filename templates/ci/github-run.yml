name: failover
on: [push, workflow_dispatch]
permissions:
  contents: read
jobs:
  failover:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # The job's summary gets the table, with a row for each fault.
      - name: Test the application during failovers
        run: sh .labrun/run.sh
        env:
          LABRUN_IMAGE: ${{ vars.LABRUN_IMAGE }}
          LABRUN_SOURCE: ${{ vars.LABRUN_SOURCE }}
      - name: Keep the report and junit.xml
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: failover-report
          path: ci-report/
          if-no-files-found: ignore
