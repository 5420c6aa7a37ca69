// node edge_instance.js ADDRESS PORT LOG: an instance that appends each request to LOG, and treats it as its path says.
const { appendFileSync } = require("node:fs");
const [address, port, log] = process.argv.slice(2);
const seen = new Set();

require("node:http")
  .createServer((request, response) => {
    const { pathname, search } = new URL(request.url, "http://instance");
    if (search) appendFileSync(log, `${search.slice(1)} ${address}\n`);
    if (pathname === "/unread") return request.socket.destroy();
    if (pathname === "/hint") return response.writeEarlyHints({ link: "</a>; rel=preload" }, () => request.socket.destroy());
    request.resume().on("end", () => {
      const isFirst = !seen.has(search);
      seen.add(search);
      if (pathname === "/destroy" || (pathname === "/once" && isFirst)) request.socket.destroy();
      else if (pathname === "/reset") request.socket.resetAndDestroy();
      else if (pathname === "/partial") request.socket.end("HTTP/1.1 200 OK\r\nContent-");
      else if (pathname === "/exit") process.exit(1);
      else if (pathname === "/close") response.setHeader("Connection", "close").end("x".repeat(request.headers.size));
      else if (pathname !== "/hang") response.end("ok");
    });
  })
  .listen(port, address, () => console.log("listening"));
