-- What makes a restore hard: foreign keys in both directions, a trigger, a view, a sequence, and odd values.
USE shop;
CREATE TABLE customers (id INT PRIMARY KEY, name TEXT);
CREATE TABLE orders (
    id INT PRIMARY KEY, customer INT DEFAULT 1, note TEXT, made TIMESTAMP(6) DEFAULT NOW(6),
    FOREIGN KEY (customer) REFERENCES customers (id)
);
CREATE TABLE items (id INT PRIMARY KEY, of_order INT, FOREIGN KEY (of_order) REFERENCES orders (id) ON DELETE CASCADE);
CREATE TABLE visits (id INT PRIMARY KEY AUTO_INCREMENT);
CREATE SEQUENCE numbers NOCACHE;
CREATE TABLE `odd ``näme` (
    id INT PRIMARY KEY DEFAULT NEXTVAL(numbers), bytes BLOB, fraction FLOAT, flags BIT(3), place POINT, address INET6,
    old VARCHAR(9) CHARACTER SET latin1, twice INT AS (flags * 2), document JSON
);
CREATE TABLE prices (id INT PRIMARY KEY, cents INT) WITH SYSTEM VERSIONING;
CREATE DEFINER = shop TRIGGER noted BEFORE INSERT ON orders FOR EACH ROW SET NEW.note = CONCAT('order ', NEW.id);
CREATE DEFINER = shop VIEW totals AS SELECT COUNT(*) AS total FROM orders;
CREATE DEFINER = shop FUNCTION doubled(n INT) RETURNS INT DETERMINISTIC RETURN n * 2;
CREATE DEFINER = shop VIEW view_of_view AS SELECT doubled(total) AS twice FROM totals;
CREATE TABLE gone (id INT PRIMARY KEY);
CREATE VIEW broken AS SELECT id FROM gone;
DROP TABLE gone;
INSERT INTO customers VALUES (1, 'Zoë 🛒');
INSERT INTO orders (id) VALUES (0);
INSERT INTO items VALUES (1, 0);
INSERT INTO `odd ``näme` (bytes, fraction, flags, place, address, old, document)
    VALUES (0x00FF0D0A5C27, 1.2345678, 5, POINT(1, 2), '::1', 'é', '{"a": null}');
INSERT INTO prices VALUES (1, 100);
UPDATE prices SET cents = 120;
