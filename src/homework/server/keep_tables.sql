-- Files often begin with the schema that the student has worked on. Its DROP TABLE must not take the lab's rows away.
DO $labrun$
BEGIN
  EXECUTE format(
    $function$
      CREATE FUNCTION pg_catalog.labrun_keep_tables() RETURNS event_trigger LANGUAGE plpgsql SET search_path = pg_catalog AS $body$
      BEGIN
        IF EXISTS (SELECT FROM pg_event_trigger_dropped_objects() WHERE classid = 'pg_class'::regclass AND objid = ANY (%L::oid[])) THEN
          RAISE insufficient_privilege USING MESSAGE = 'the tables and columns of the lab cannot be dropped';
        END IF;
      END
      $body$
    $function$,
    ARRAY(SELECT oid FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm')));
END
$labrun$;
CREATE EVENT TRIGGER labrun_keep_tables ON sql_drop EXECUTE FUNCTION pg_catalog.labrun_keep_tables()
