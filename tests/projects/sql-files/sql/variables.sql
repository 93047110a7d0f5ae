SET standard_conforming_strings = off;
SELECT length('\';') AS n \gset
SELECT 'SELECT ' || :'n' \gexec
