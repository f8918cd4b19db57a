/** A preload script that shifts the date and blocks network connections, to test that synthesis is reproducible. */

const { Socket } = require('node:net');

const DAYS = 400;
const SHIFT_MS = DAYS * 86_400_000;
const RealDate = Date;

globalThis.Date = class extends RealDate {
  constructor(...parameters) {
    if (parameters.length === 0) super(RealDate.now() + SHIFT_MS);
    else super(...parameters);
  }

  static now() {
    return RealDate.now() + SHIFT_MS;
  }
};

Socket.prototype.connect = () => {
  throw new Error('synthesis must not open network connections');
};
