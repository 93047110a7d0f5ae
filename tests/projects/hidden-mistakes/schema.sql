-- The rows hide each mistake of tasks.txt: all have partners, none has NULL or a repeated name, and none lies at a limit.
CREATE TABLE artists (id int PRIMARY KEY, name text NOT NULL, country text);
CREATE TABLE albums (id int PRIMARY KEY, title text NOT NULL, artist_id int NOT NULL REFERENCES artists, year int);
CREATE TABLE tracks (
  id int PRIMARY KEY, name text NOT NULL, album_id int REFERENCES albums, composer text,
  seconds int NOT NULL CHECK (seconds > 0), price numeric(5, 2) NOT NULL);
CREATE TABLE staff (id int PRIMARY KEY, name text NOT NULL, boss int REFERENCES staff, salary int NOT NULL);
CREATE TABLE clients (id int PRIMARY KEY, name text NOT NULL, city text NOT NULL, is_active boolean NOT NULL);
CREATE TABLE invoices (id int PRIMARY KEY, client_id int NOT NULL REFERENCES clients, issued timestamp NOT NULL, total numeric(7, 2) NOT NULL);
CREATE TABLE lines (
  invoice_id int REFERENCES invoices, track_id int REFERENCES tracks, quantity int NOT NULL, PRIMARY KEY (invoice_id, track_id));

INSERT INTO artists VALUES (1, 'The Owls', 'UK'), (2, 'Kino', 'Russia'), (3, 'The Pines', 'Canada');
INSERT INTO albums VALUES (1, 'Night', 1, 1985), (2, 'Noon', 1, 1994), (3, 'Star', 2, 1989), (4, 'Resin', 3, 2004);
INSERT INTO tracks VALUES
  (1, 'Love me', 1, 'Ash', 190, 0.99), (2, 'Wings', 1, 'Birch', 320, 1.49), (3, 'Love song', 2, 'Cedar', 250, 0.79),
  (4, 'Sun', 3, 'Elm', 410, 1.99), (5, 'Cuckoo', 3, 'Fir', 395, 1.29), (6, 'Needles', 4, 'Oak', 150, 0.59);
INSERT INTO staff VALUES (1, 'Anna', NULL, 900), (2, 'Boris', 1, 950), (3, 'Vera', 1, 400), (4, 'Gleb', 2, 520);
INSERT INTO clients VALUES (1, 'Ada', 'Tver', true), (2, 'Bo', 'Tver', true), (3, 'Cy', 'Omsk', true), (4, 'Di', 'Perm', true);
INSERT INTO invoices VALUES
  (1, 1, '2024-03-05 10:00', 12.5), (2, 1, '2024-03-20 11:00', 3.1), (3, 2, '2024-05-02 09:30', 25),
  (4, 3, '2023-11-11 15:00', 7.7), (5, 4, '2023-06-01 12:00', 18), (6, 1, '2024-07-07 08:00', 1.2);
INSERT INTO lines VALUES (1, 1, 1), (1, 2, 1), (2, 3, 1), (3, 4, 1), (4, 5, 1), (5, 6, 1), (6, 4, 1);

CREATE ROLE student LOGIN;
GRANT SELECT ON ALL TABLES IN SCHEMA public TO student;
