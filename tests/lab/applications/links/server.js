const { readFile } = require("fs");

require("http")
  .createServer((request, response) => {
    if (request.url === "/healthz") return response.end("ok");
    readFile(`.${new URL(request.url, "http://links").pathname}`, (error, bytes) => response.writeHead(error ? 404 : 200).end(bytes));
  })
  .listen(process.env.PORT || 4100);
process.on("SIGTERM", () => process.exit());
