-- Lets the role create views and rename columns, but read and change no more rows than before.
DO $labrun$
DECLARE
  student regrole := (SELECT oid FROM pg_roles WHERE rolname = $USER);
  schemas oid[] := ARRAY(SELECT oid FROM pg_namespace WHERE nspname !~ '^pg_' AND nspname <> 'information_schema');
  tables oid[] := ARRAY(SELECT oid FROM pg_class WHERE relkind IN ('r', 'p') AND relnamespace = ANY (schemas));
  item oid;
BEGIN
  FOREACH item IN ARRAY schemas LOOP
    IF has_schema_privilege(student, item, 'USAGE') THEN
      EXECUTE format('GRANT CREATE ON SCHEMA %s TO %s', item::regnamespace, student);
    END IF;
  END LOOP;

  -- An owner could read hidden rows, also through a foreign key. And without the right to update, which it loses below,
  -- it could not check the foreign keys of the rows that it may insert.
  IF NOT ($READS_EVERYTHING) OR EXISTS (
    SELECT FROM unnest(tables) AS t (id)
    WHERE has_table_privilege(student, id, 'DELETE, TRUNCATE') OR has_any_column_privilege(student, id, 'INSERT, UPDATE')
  ) THEN
    RETURN;
  END IF;

  FOREACH item IN ARRAY tables LOOP
    EXECUTE format('ALTER TABLE %s OWNER TO %s', item::regclass, student);
    EXECUTE format('REVOKE INSERT, UPDATE, DELETE, TRUNCATE ON %s FROM %s', item::regclass, student);
  END LOOP;
END
$labrun$
