-- What a plain dump and load get wrong. It runs in the database `blog`, on MariaDB and on MySQL.
SET innodb_strict_mode = 0, time_zone = 'Europe/Berlin', group_concat_max_len = 9999;
CREATE TABLE posts (id int PRIMARY KEY AUTO_INCREMENT, title varchar(50), written timestamp DEFAULT CURRENT_TIMESTAMP,
    loud varchar(50) AS (UPPER(title)));
CREATE TABLE files (post int, content longblob, FOREIGN KEY (post) REFERENCES posts (id));
CREATE TABLE `odd ``log` (line text CHARACTER SET latin1, weight float, flags bit(3), place point) ENGINE = MyISAM;
CREATE TABLE words (word varchar(20) COLLATE utf8mb4_general_ci PRIMARY KEY, details json);
WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 40)
SELECT CONCAT('CREATE TABLE wide (', GROUP_CONCAT('c', i, ' text'), ') ROW_FORMAT = COMPACT') INTO @wide FROM n;
PREPARE wide FROM @wide;
EXECUTE wide;
CREATE TRIGGER logged AFTER INSERT ON posts FOR EACH ROW
INSERT INTO `odd ``log` VALUES ('Grüße', 1.5, 5, POINT(1, 2));
CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM words;
CREATE FUNCTION twice (n int) RETURNS int DETERMINISTIC RETURN 2 * n;
CREATE VIEW titles AS SELECT twice(id) AS id, title FROM posts;
CREATE TABLE gone (id int);
CREATE VIEW broken AS SELECT id FROM gone;
DROP TABLE gone;
/*M! CREATE SEQUENCE numbers */;
/*M! CREATE TABLE prices (id int DEFAULT NEXTVAL(numbers), cents int) WITH SYSTEM VERSIONING */;
/*M! INSERT INTO prices (cents) VALUES (1) */;
/*M! UPDATE prices SET cents = 2 */;
/*M! CREATE TABLE ages (born datetime, age bigint AS (TIMESTAMPDIFF(SECOND, born, NOW()))) */;
/*M! INSERT INTO ages (born) VALUES ('2000-01-01') */;
INSERT INTO posts (title) VALUES ('good'), ('it''s ),( 🙂;\n\\');
INSERT INTO files VALUES (1, REPEAT(0xff00275c, 2400000));
INSERT INTO words VALUES ('Straße', '{"a": 1.5}'), ('Strasse', NULL);
CREATE DATABASE `a b`;
CREATE VIEW `a b`.titles AS SELECT title FROM blog.titles;
CREATE ROLE readers;
CREATE USER reader IDENTIFIED BY 'reading';
GRANT SELECT ON blog.posts TO readers;
GRANT readers TO reader;
GRANT SELECT ON blog.words TO reader;
