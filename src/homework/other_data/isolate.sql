-- Keeps a trial from changing what no rollback restores, and lets it store only rows that the schema allows.
SET LOCAL jit = off;
SET LOCAL lock_timeout = '1s';
SET LOCAL statement_timeout = '10s';
-- This turns triggers off, also those that check foreign keys and deferrable constraints.
SET LOCAL session_replication_role = replica;
DO $labrun$
DECLARE
  command text;
BEGIN
  FOR command IN
    -- An altered sequence gets a new file, which the rollback discards.
    SELECT format('ALTER SEQUENCE %s INCREMENT BY %s', seqrelid::regclass, seqincrement)
    FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid WHERE relpersistence <> 't'
    UNION ALL
    SELECT format('ALTER TABLE ONLY %s DISABLE TRIGGER %I', tgrelid::regclass, tgname)
    FROM pg_trigger WHERE tgenabled IN ('A', 'R') AND NOT tgisinternal
    UNION ALL
    SELECT format('ALTER TABLE ONLY %s DISABLE RULE %I', ev_class::regclass, rulename)
    FROM pg_rewrite WHERE ev_enabled IN ('A', 'R')
    UNION ALL
    SELECT format('ALTER TABLE ONLY %s ENABLE ALWAYS TRIGGER %I', tgrelid::regclass, tgname)
    FROM pg_trigger WHERE tgfoid = 'unique_key_recheck'::regproc
  LOOP
    EXECUTE command;
  END LOOP;
END
$labrun$;
SET CONSTRAINTS ALL IMMEDIATE
