// Loads the arithmetic libraries of browserid-crypto. Its install script normally concatenates them, but we install
// with scripts disabled.

const { readFileSync } = require('node:fs');
const { dirname, join } = require('node:path');

const folder = join(dirname(require.resolve('browserid-crypto/package.json')), 'libs');
const names = readFileSync(join(folder, 'package.txt'), 'utf8').split(/\r?\n/).filter(Boolean);
const source = names.map((name) => readFileSync(join(folder, name), 'utf8')).join('\n');
new Function('exports', 'require', source)(exports, require);
