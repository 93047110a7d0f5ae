-- Whether the role can reach nothing outside its database, except its own password and settings.
SELECT NOT EXISTS (
    SELECT FROM pg_roles
    WHERE pg_has_role($USER, oid, 'MEMBER')
      AND (rolsuper OR rolcreaterole OR rolcreatedb OR rolreplication
        OR (rolname ~ '^pg_' AND rolname NOT IN ('pg_read_all_data', 'pg_write_all_data'))))
  AND NOT EXISTS (SELECT FROM pg_database WHERE pg_has_role($USER, datdba, 'MEMBER'))
  -- Such a function has its owner's rights, and a student's own function could take the place of one that it calls. Only
  -- a role that can read everything itself does not need those rights.
  AND (NOT EXISTS (SELECT FROM pg_proc WHERE prosecdef) OR $READS_EVERYTHING)
  AND NOT EXISTS (SELECT FROM pg_event_trigger)
  -- These open other sessions, or remember the statements of earlier ones.
  AND NOT EXISTS (SELECT FROM pg_foreign_data_wrapper)
  AND current_setting('shared_preload_libraries') = ''
  AND NOT current_setting('logging_collector')::boolean
