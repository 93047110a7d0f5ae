NOT EXISTS (
  SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
  WHERE relkind IN ('r', 'p') AND nspname !~ '^pg_' AND nspname <> 'information_schema'
    AND (relrowsecurity
      OR NOT has_schema_privilege($USER, n.oid, 'USAGE')
      OR NOT has_table_privilege($USER, coalesce(pg_partition_root(c.oid)::oid, c.oid), 'SELECT')))
