\restrict key
CREATE DATABASE shop;
\unrestrict key
\connect shop
CREATE TABLE item (name text);
COPY item FROM stdin;
it's; data
\N
\.
COPY item TO STDOUT;
SELECT count(*) FROM item WHERE current_database() = 'shop';
