-- Inserts rows, and returns the numbers of those that a type or a constraint rejects.
CREATE FUNCTION pg_temp.labrun_fill(head text, tuples text[]) RETURNS text LANGUAGE plpgsql AS $$
DECLARE rejected text := '';
BEGIN
  FOR place IN 1 .. cardinality(tuples) LOOP
    BEGIN
      EXECUTE head || tuples[place];
    EXCEPTION WHEN OTHERS THEN
      rejected := rejected || (place - 1) || ' ';
    END;
  END LOOP;
  RETURN rejected;
END $$;

-- Runs the instructor's queries and then the student's on each variant, and takes the variant back. It returns a row for each
-- result: `=` and its records, `!` and its error, or NULL if it is too large. A variant that the server rejects has only `-`.
-- It can end before the last variant, so that the time limit of a statement and the size of an answer suffice.
CREATE FUNCTION pg_temp.labrun_try(variants text[], queries text[], earlier text[], own text) RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE
  deadline timestamptz := clock_timestamp() + interval '0.5s';
  bytes bigint := 0;
  inserts text;
  query text;
  result text;
  is_filled boolean;
BEGIN
  FOREACH inserts IN ARRAY variants LOOP
    is_filled := false;
    BEGIN
      EXECUTE inserts;
      is_filled := true;
      FOREACH query IN ARRAY queries LOOP
        BEGIN
          result := '=' || pg_temp.labrun_instructor('{}', query);
        EXCEPTION WHEN OTHERS THEN
          result := '!' || SQLERRM;
        END;
        bytes := bytes + coalesce(octet_length(result), 0);
        RETURN NEXT result;
      END LOOP;

      IF own IS NOT NULL THEN
        result := '';
        -- The student's query can change the search path, or create a function. So nothing runs between it and the rollback.
        result := pg_temp.labrun_student(earlier, own);
      END IF;
      RAISE SQLSTATE 'LR000';
    EXCEPTION WHEN OTHERS OR assert_failure THEN
      result := CASE WHEN SQLSTATE = 'LR000' THEN '=' || result ELSE '!' || left(SQLERRM, 10000) END;
    END;

    IF NOT is_filled THEN
      RETURN NEXT '-';
    ELSIF own IS NOT NULL THEN
      bytes := bytes + coalesce(octet_length(result), 0);
      RETURN NEXT result;
    END IF;
    EXIT WHEN bytes > 4000000 OR clock_timestamp() > deadline;
  END LOOP;
END $$
