-- Valid schemas that are hard to dump, replay or load. The time zone Europe/Berlin must be loaded.
CREATE DATABASE awkward;
USE awkward;
CREATE TABLE attachments (id INT PRIMARY KEY, content LONGBLOB);
INSERT INTO attachments VALUES (1, REPEAT(0x00FF27, 3000000));
CREATE TABLE parents (id INT PRIMARY KEY);
INSERT INTO parents VALUES (1), (2);
SET STATEMENT innodb_strict_mode = 0 FOR CREATE TABLE wide (
    id INT PRIMARY KEY REFERENCES parents (id) ON DELETE CASCADE,
    a TEXT, b TEXT, c TEXT, d TEXT, e TEXT, f TEXT, g TEXT, h TEXT, i TEXT, j TEXT, k TEXT, l TEXT
) ROW_FORMAT = COMPACT;
INSERT INTO wide (id, a) VALUES (1, 'a\nCREATE TABLE `b'), (2, NULL);
CREATE TABLE keyless (n INT, ratio DOUBLE);
INSERT INTO keyless VALUES (1, 1e0 / 3), (1, 1e0 / 3), (NULL, NULL);
CREATE SEQUENCE numbers NOCACHE;
CREATE TABLE columns (
    id INT PRIMARY KEY DEFAULT NEXTVAL(numbers), hidden INT INVISIBLE DEFAULT 7, twice INT AS (hidden * 2),
    thrice INT AS (hidden * 3) STORED, fraction FLOAT, choice ENUM('1', 'b'), day DATE, code UUID, positive INT CHECK (positive > 0),
    latin TEXT CHARSET latin1, utf16 TEXT CHARSET utf16, exact VARCHAR(9) COLLATE utf8mb4_bin, document JSON, packed TEXT COMPRESSED
);
SET STATEMENT sql_mode = '', check_constraint_checks = 0 FOR
    INSERT INTO columns (hidden, fraction, choice, day, code, positive, latin, utf16, exact, document, packed)
    VALUES (8, 1.2345678, 'neither', '0000-00-00', UUID(), -1, 'é', '🛒', 'a\r\n', '{"a": 1}', REPEAT('z', 500));
CREATE TABLE prices (id INT PRIMARY KEY, cents INT, parent INT REFERENCES parents (id)) WITH SYSTEM VERSIONING;
INSERT INTO prices VALUES (1, 100, 1), (2, 5, 1), (3, 7, 1);
UPDATE prices SET cents = 120 WHERE id = 1;
CREATE TABLE years (year INT PRIMARY KEY) PARTITION BY RANGE (year) (PARTITION old VALUES LESS THAN (2000), PARTITION new VALUES LESS THAN MAXVALUE);
INSERT INTO years VALUES (1999), (2026);
CREATE TABLE articles (id INT PRIMARY KEY AUTO_INCREMENT, body TEXT, FULLTEXT (body), UNIQUE (body)) ROW_FORMAT = COMPRESSED;
CREATE TRIGGER counted AFTER INSERT ON articles FOR EACH ROW INSERT INTO keyless VALUES (LENGTH(NEW.body), 0);
INSERT INTO articles (body) VALUES ('first words');
CREATE TABLE `-a/b.c ``'\ä` (`a``b` INT PRIMARY KEY, CONSTRAINT `ö ``` FOREIGN KEY (`a``b`) REFERENCES parents (id));
INSERT INTO `-a/b.c ``'\ä` VALUES (1);
CREATE FUNCTION undeclared(word TEXT CHARSET utf8mb4) RETURNS INT RETURN LENGTH(word);
CREATE PROCEDURE tidy() DELETE FROM keyless;
CREATE VIEW lengths AS SELECT undeclared(body) AS length FROM articles;
CREATE VIEW a_total AS SELECT SUM(length) AS total FROM lengths;
SET time_zone = 'Europe/Berlin';
CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01 03:00' DO CALL tidy();

CREATE DATABASE `a.b/c` CHARSET latin1;
CREATE TABLE `a.b/c`.`d.e/f` (id INT PRIMARY KEY DEFAULT NEXTVAL(awkward.numbers), parent INT REFERENCES awkward.parents (id));
INSERT INTO `a.b/c`.`d.e/f` (parent) VALUES (1);
