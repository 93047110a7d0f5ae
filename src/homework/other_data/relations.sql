SELECT json_build_object(
  'id', c.oid::bigint,
  'name', c.oid::regclass::text,
  'view', CASE WHEN c.relkind = 'v' THEN pg_get_viewdef(c.oid) END,
  'is_special', c.relkind IN ('m', 'f') OR c.relrowsecurity,
  'is_readable', has_any_column_privilege($USER, c.oid, 'SELECT'),
  'is_students', pg_get_userbyid(c.relowner) = $USER,
  'columns', ARRAY(
    SELECT json_build_object(
      'name', a.attname,
      'is_nullable', NOT (a.attnotnull OR t.typnotnull),
      'kind', CASE
        WHEN b.typname IN ('int2', 'int4', 'int8') THEN 'integer'
        WHEN b.typname IN ('numeric', 'float4', 'float8', 'money') THEN 'decimal'
        WHEN b.typname = 'date' THEN 'date'
        WHEN b.typname IN ('timestamp', 'timestamptz') THEN 'timestamp'
        WHEN b.typname = 'bool' THEN 'boolean'
        WHEN b.typcategory = 'S' THEN 'text'
        ELSE 'other' END,
      'max_length', CASE WHEN b.typname IN ('varchar', 'bpchar') AND a.atttypmod > 4 THEN a.atttypmod - 4 END,
      'labels', ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = b.oid ORDER BY enumsortorder))
    FROM pg_attribute a
    JOIN pg_type t ON t.oid = a.atttypid
    JOIN pg_type b ON b.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
    WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped AND a.attgenerated = ''
    ORDER BY a.attnum),
  'generated', ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND NOT attisdropped AND attgenerated <> ''),
  'unique', ARRAY(
    SELECT to_json(ARRAY(
      SELECT attname FROM pg_attribute
      WHERE attrelid = c.oid AND attnum = ANY ((i.indkey::int2[])[0:i.indnkeyatts - 1]) ORDER BY attnum))
    FROM pg_index i
    WHERE i.indrelid = c.oid AND i.indisunique AND i.indexprs IS NULL AND i.indpred IS NULL
    ORDER BY i.indexrelid::regclass::text),
  'foreign_keys', ARRAY(
    SELECT json_build_object(
      'parent', k.confrelid::bigint,
      'parent_name', k.confrelid::regclass::text,
      'has_parent_check', EXISTS (SELECT FROM pg_constraint WHERE conrelid = k.confrelid AND contype = 'c' AND conkey && k.confkey),
      'columns', ARRAY(
        SELECT json_build_array(own.attname, other.attname)
        FROM unnest(k.conkey, k.confkey) AS pair (own, other)
        JOIN pg_attribute own ON own.attrelid = k.conrelid AND own.attnum = pair.own
        JOIN pg_attribute other ON other.attrelid = k.confrelid AND other.attnum = pair.other))
    FROM pg_constraint k
    WHERE k.contype = 'f' AND coalesce(pg_partition_root(k.conrelid)::oid, k.conrelid) = c.oid
    ORDER BY k.conname))
FROM pg_class c
WHERE c.oid IN ($IDS) AND c.relkind IN ('r', 'p', 'v', 'm', 'f')
  AND c.relnamespace NOT IN ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)
ORDER BY c.oid::regclass::text
