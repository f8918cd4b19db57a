// Loads the arithmetic libraries of browserid-crypto. Its install script normally concatenates them, but we install
// with scripts disabled.

const { readFileSync } = require('node:fs');
const { dirname, join } = require('node:path');

const folder = join(dirname(require.resolve('browserid-crypto/package.json')), 'libs');
const names = readFileSync(join(folder, 'package.txt'), 'utf8').split(/\r?\n/).filter(Boolean);
const source = names.map((name) => readFileSync(join(folder, name), 'utf8')).join('\n');
// Node warns about the deprecated constructor in code that it does not load from node_modules.
new Function('exports', 'require', source.replaceAll('new Buffer(', 'Buffer.from('))(exports, require);
