\connect - postgres
SELECT current_user;
