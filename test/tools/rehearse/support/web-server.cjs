// Usage: `web-server.cjs NAME PEM`. An HTTPS stub for a webhead. It delays responses to `/slow` by ten seconds.
const { readFileSync } = require('node:fs');
const { createServer } = require('node:https');

const [, , name, pem] = process.argv;
const tls = readFileSync(pem);
createServer({ cert: tls, key: tls }, ({ url, headers, socket }, response) => {
  const body = JSON.stringify({ name, headers, clientPort: socket.remotePort });
  setTimeout(() => response.end(body), url === '/slow' ? 10_000 : 0);
}).listen(8443);
