const database = new (require("pg").Pool)({ connectionString: process.env.DATABASE_URL });
database.query("CREATE TABLE IF NOT EXISTS notes (text text, state text)").then(() => database.end());
