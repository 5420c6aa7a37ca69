-- What an application may have made as its container's superuser.
CREATE ROLE former;
CREATE SCHEMA extensions;
CREATE EXTENSION pg_trgm SCHEMA extensions;
CREATE EXTENSION pg_buffercache SCHEMA extensions;
CREATE SCHEMA "odd; name" AUTHORIZATION former;
CREATE TYPE mood AS ENUM ('a;', 'b''');
CREATE TABLE pages (id serial PRIMARY KEY, body text, data bytea, at timestamptz DEFAULT now(), share float8, mood mood);
INSERT INTO pages (body, data, share) SELECT 'é€ ' || md5(n::text), '\x00ff', n / 7.0 FROM generate_series(1, 5000) n;
INSERT INTO pages (body) VALUES (E'a\n\\.\nGRANT ALL;\n\\connect other\n-- PostgreSQL database dump complete\n'), ('it''s \');
CREATE INDEX ON pages USING gin (body extensions.gin_trgm_ops);
CREATE TABLE drafts (note text) INHERITS (pages);
ALTER TABLE pages ADD late int DEFAULT 3;
INSERT INTO drafts (note) VALUES ('inherited');
CREATE TABLE "odd; name"."a ""%"" b" (id int GENERATED ALWAYS AS IDENTITY, twice int GENERATED ALWAYS AS (id * 2) STORED);
INSERT INTO "odd; name"."a ""%"" b" DEFAULT VALUES;
CREATE TABLE visits (page int REFERENCES pages) PARTITION BY RANGE (page);
CREATE TABLE early_visits PARTITION OF visits FOR VALUES FROM (0) TO (10);
INSERT INTO visits VALUES (1);
CREATE TABLE empty (id int);
CREATE RULE twice AS ON INSERT TO empty DO ALSO (SELECT 1; SELECT 2);
ALTER TABLE drafts ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE FUNCTION atomic() RETURNS int BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; SELECT 2; END;
CREATE FUNCTION quoted() RETURNS text LANGUAGE plpgsql AS $body$ BEGIN
DROP TABLE IF EXISTS nothing; -- it's
RETURN $$;$$; END $body$;
CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM ONLY pages;
COMMENT ON TABLE pages IS 'a; b';
SELECT lo_from_bytea(4242, convert_to(repeat('large', 500000), 'UTF8'));
ALTER TABLE pages OWNER TO former;
GRANT SELECT ON visits TO former;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO former;
ALTER DATABASE "old-wiki" SET search_path = public, extensions;
