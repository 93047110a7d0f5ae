-- For each session on a standby: 'write', 'unclear', or NULL if its last statement is known to read only.
WITH sessions AS (
    SELECT usename, datname, application_name, state, query,
        regexp_replace(query, $$^(\s|\(|/\*([^*]|\*+[^*/])*\*+/|--[^\n]*)+$$, '') AS statement
    FROM pg_stat_activity
    WHERE pg_is_in_recovery()
),
-- The names that can stand before a parenthesis without writing. Any function of the user may write.
harmless AS (
    SELECT proname::text AS name FROM pg_proc
    WHERE pronamespace = 'pg_catalog'::regnamespace
        AND proname !~ '^(nextval|setval|lo_.*|lowrite|txid_current|pg_current_xact_id|pg_notify|query_to_.*)$'
    UNION SELECT word FROM pg_get_keywords()
    WHERE catcode <> 'U' OR word IN ('by', 'cube', 'filter', 'materialized', 'over', 'rollup', 'sets', 'varying')
)
SELECT usename, datname, application_name, CASE
    WHEN statement ~* $$^((begin|start)\M[^;]*;\s*)?(insert|update|delete|merge|truncate)\M$$ THEN 'write'
    -- Without pg_read_all_stats, the sessions of other users have no state.
    WHEN state IS NULL OR state IN ('disabled', 'idle in transaction (aborted)') THEN 'unclear'
    -- The end of a long statement is cut off.
    WHEN octet_length(query) + 4 >= pg_size_bytes(current_setting('track_activity_query_size')) THEN 'unclear'
    WHEN statement !~* $$^((select|with|table|values|show|set|begin|start)\M|;|\Z)$$ THEN 'unclear'
    -- The end of a transaction hides what it has tried.
    WHEN statement ~* $$\m(commit|rollback|abort|call|do|create|insert|update|delete|merge|into|share|read write)\M$$ THEN 'unclear'
    WHEN EXISTS (
        SELECT FROM regexp_matches(lower(statement), $$(\mas\s+)?([\w"]+\.)?"?(\w+)"?\s*\($$, 'g') AS found (part)
        WHERE part[1] IS NULL AND (part[2] <> 'pg_catalog.' OR part[3] NOT IN (TABLE harmless))
    ) THEN 'unclear'
END
FROM sessions
