DROP TABLE absent;
SELECT set_config('client_encoding', 'WIN1251', false), 'Ж';
COPY absent FROM stdin;
1
\.
SELECT chr(1046);
