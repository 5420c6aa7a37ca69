const express = require("express");
const database = new (require("pg").Pool)({ connectionString: process.env.DATABASE_URL });
const app = express().use(express.urlencoded());

app.all("/", async (request, response) => {
  if (request.method === "POST") await database.query("INSERT INTO notes VALUES ($1, 'done')", [request.body.text]);
  const { rows } = await database.query("SELECT * FROM notes ORDER BY text");
  response.send("release 1:" + rows.map((row) => ` ${row.text}=${row.state}`).join(""));
});
app.get("/mode", (_, response) => response.send(app.get("env")));
app.listen(process.env.PORT);
