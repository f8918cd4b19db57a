/** Streams log lines into a local gzip file for upload to the S3 archive. */

import { createHash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import type { ObjectFile } from './store-object.ts';

export interface ObjectWriter {
  /** Appends lines, with backpressure. @throws file system errors */
  add(lines: string): Promise<void>;
  /** Finishes the file and returns its size and hash. */
  complete(): Promise<ObjectFile>;
  /** Abandons the file. */
  discard(): void;
}

/** Starts a new archive object, overwriting the file at `path`. */
export function createObjectWriter(path: string): ObjectWriter {
  const hash = createHash('sha256');
  let bytes = 0;
  const measure = new Transform({
    transform: (chunk: Buffer, _encoding, done) => {
      hash.update(chunk);
      bytes += chunk.length;
      done(null, chunk);
    },
  });
  const gzip = createGzip();
  const written = pipeline(gzip, measure, createWriteStream(path, { mode: 0o640 }));
  // The error is reported by add() or complete().
  written.catch(() => undefined);
  return {
    add: (lines) => {
      const added = new Promise<void>((resolve, reject) => {
        gzip.write(lines, (error) => (error ? reject(error) : resolve()));
      });
      // `added` may never settle if the file write fails under backpressure.
      return Promise.race([added, written]);
    },
    complete: async () => {
      gzip.end();
      await written;
      return { path, bytes, hash: hash.digest('hex') };
    },
    discard: () => void gzip.destroy(),
  };
}
