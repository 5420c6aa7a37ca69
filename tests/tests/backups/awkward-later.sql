-- Follows awkward.sql and a dump, so that only the logs have it.
USE awkward;
INSERT INTO attachments VALUES (2, REPEAT(0x5C0A01, 3000000));
DELETE FROM parents WHERE id = 2;
DELETE FROM keyless WHERE n = 1 LIMIT 1;
UPDATE columns SET hidden = 9, positive = 1;
SET STATEMENT check_constraint_checks = 0 FOR INSERT INTO columns (positive) VALUES (-2);
UPDATE prices SET cents = 130 WHERE id = 1;
DELETE FROM prices WHERE id = 2;
INSERT INTO prices VALUES (4, 1, 1);
ALTER TABLE years TRUNCATE PARTITION old;
INSERT INTO articles (body) SELECT CONCAT('word ', seq) FROM seq_1_to_1500;
CREATE TABLE streets (name VARCHAR(20) PRIMARY KEY) CHARSET = utf8mb4;
INSERT IGNORE INTO streets VALUES ('Straße'), ('Strasse');
SET time_zone = 'Europe/Berlin';
ALTER TABLE parents ADD made DATETIME DEFAULT CURRENT_TIMESTAMP;
