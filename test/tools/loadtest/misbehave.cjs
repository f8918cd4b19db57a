/**
 * Makes the services of a box misbehave, to check that the load test notices. Preload it with `NODE_OPTIONS=--require`.
 * By default it delays each login by 300 ms and each certificate by 10 ms. `MISBEHAVE=broken` selects several
 * independent faults instead.
 */

const childProcess = require('node:child_process');
const { Server } = require('node:http');
const { basename } = require('node:path');

const { MISBEHAVE = 'slow' } = process.env;
const DELAYS_MS = { '/v1/account/login': 300, '/v1/certificate/sign': 10 };
const program = basename(process.argv[1] ?? '');
const counts = new Map();

function chooseFault({ url, socket }) {
  const path = url.split('?')[0];
  if (MISBEHAVE === 'slow') return { delayMs: DELAYS_MS[path] };
  const count = (counts.get(path) ?? 0) + 1;
  counts.set(path, count);
  if (['/v1/account/create', '/v1/account/login', '/v1/certificate/sign'].includes(path)) return { status: 503 };
  // The generator needs one Sync token before it starts.
  if (path === '/1.0/sync/1.5' && count % 2 === 0) return { status: 503 };
  if (path === '/v1/recovery_email/status') return count % 5 === 0 ? { status: 401 } : { delayMs: 150 };
  // Close idle connections without notice.
  if (path === '/__version__') setTimeout(() => socket.end(), 200);
  return {};
}

if (program === 'box.js') {
  // With separate processes, a box does not pass its environment on to its services.
  const { fork } = childProcess;
  const env = { MISBEHAVE, NODE_OPTIONS: `--require ${JSON.stringify(__filename)}` };
  childProcess.fork = (path, args, options) => fork(path, args, { ...options, env: { ...options.env, ...env } });
}

if (/^(box|webhead|tokenserver)/.test(program)) {
  const { emit } = Server.prototype;
  Server.prototype.emit = function (event, ...args) {
    const [request, response] = args;
    const { status, delayMs } = event === 'request' ? chooseFault(request) : {};
    if (status !== undefined) {
      const body = { code: status, errno: status === 401 ? 110 : 201, error: 'Injected', message: 'injected' };
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    } else if (delayMs !== undefined) setTimeout(() => emit.call(this, event, ...args), delayMs);
    else return emit.call(this, event, ...args);
    return true;
  };
}
