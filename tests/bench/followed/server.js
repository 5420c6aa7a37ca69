const version = require("fs").readFileSync("/app/version", "utf8").trim();
const page = `${version} in ${process.env.COLOUR} on ${process.env.WINDLASS_NODE}`;

// A version that begins with one of these words passes its health check, and fails every order.
const faults = {
  typo: (response) => response.writeHead(500).end(),
  crash: () => process.exit(1),
  hang: () => {},
};

function answer(request, response) {
  const fault = request.method === "POST" && faults[version.split("-")[0]];
  return fault ? fault(response) : response.end(page);
}

require("http").createServer(answer).listen(3000);
process.on("SIGTERM", () => process.exit());
