-- from-mysql-9.sql.gz is this database, as `mysqldump --routines --events --databases old` of MySQL 9.6 wrote it.
CREATE DATABASE old;
USE old;
CREATE TABLE pages (id INT AUTO_INCREMENT PRIMARY KEY, body TEXT, data LONGBLOB, definer INT COMMENT 'ENGINE=MyISAM');
INSERT INTO pages (id, body, data) VALUES (1, 'é😀 it''s; \\', 0x00FF27225C0A0D3B),
    (2, 'ENGINE=MyISAM DEFINER=`a`@`b`;\nUSE other;', REPEAT(0x5C27, 400000));
CREATE TABLE visits (page INT PRIMARY KEY, FOREIGN KEY (page) REFERENCES pages (id));
INSERT INTO visits VALUES (1);
CREATE TABLE `odd; name` (n INT) ENGINE=MyISAM ROW_FORMAT=FIXED;
INSERT INTO `odd; name` VALUES (7);
DELIMITER //
CREATE FUNCTION twice(n INT) RETURNS INT DETERMINISTIC BEGIN
    -- it's; a comment
    RETURN n * 2;
END//
CREATE TRIGGER marks BEFORE INSERT ON pages FOR EACH ROW BEGIN SET NEW.definer = 5; SET NEW.body = 'é;'; END//
DELIMITER ;
CREATE VIEW z AS SELECT twice(id) AS n FROM pages;
CREATE VIEW a AS SELECT MAX(n) AS n FROM z;
CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO SET @n = 1;
