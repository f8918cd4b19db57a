/**
 * Stands for `node:http` in a release. An ES import of that module reads its `WebSocket` getter, which loads Node's own
 * copy of undici and costs each process about 10 MB and 0.1 s. The bundler reads a CommonJS module's exports lazily.
 */

module.exports = process.getBuiltinModule('node:http');
