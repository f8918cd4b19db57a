/** Preloaded into a storage process: cuts the MySQL connection at every fifth commit, alternately before and after sending it. */

import { TLSSocket } from 'node:tls';

const { write } = TLSSocket.prototype;
let commits = 0;

TLSSocket.prototype.write = function (chunk, ...rest) {
  const isCommit = Buffer.isBuffer(chunk) && chunk.length < 20 && chunk.toString('latin1').endsWith('commit');
  if (!isCommit || ++commits % 5 !== 0) return write.call(this, chunk, ...rest);
  const cut = () => this.destroy(new Error('the test has cut the connection'));
  if (commits % 10 === 0) return write.call(this, chunk, cut);
  cut();
  return true;
};
