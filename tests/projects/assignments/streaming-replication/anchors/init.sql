CREATE ROLE copier LOGIN REPLICATION PASSWORD 'copier-word';
SELECT pg_create_physical_replication_slot('first');
