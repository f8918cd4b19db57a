/** Runs before `picl-idp` and `npm start`. It is plain JavaScript, because an older Node cannot load what follows. */

if (Number.parseInt(process.versions.node, 10) < 26) {
  console.error(`picl-idp needs Node 26 or later on the PATH, and found ${process.version}`);
  // `EX_CONFIG`, after which the documented systemd unit does not restart.
  process.exit(78);
}

const { existsSync, statSync } = require('node:fs');
const { enableCompileCache } = require('node:module');
const { dirname, join } = require('node:path');

const root = dirname(__dirname);
/** The package ships no TypeScript, because Node refuses to run any under `node_modules`. */
exports.hasSources = existsSync(join(root, 'cli/picl-idp.ts'));
// Saves stripping the types at each start. Under sudo, it would leave root's files in the clone.
const isOwner = process.platform === 'win32' || statSync(root).uid === process.geteuid();
if (exports.hasSources && isOwner) enableCompileCache(join(root, '.cache/node'));
