/** Reads the files of a project that people type. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Returns the text without a byte-order mark, and with LF line ends. @throws Error unless the file is UTF-8 */
export function readTextFile(root: string, path: string): string {
  const bytes = readFileSync(join(root, path));
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes).replaceAll('\r\n', '\n');
  } catch {
    throw new Error(`${path}: wrong encoding: save the file as UTF-8`);
  }
}

export function readJson(root: string, path: string): unknown {
  const text = readTextFile(root, path);
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new Error(`${path} is not valid JSON`, { cause });
  }
}
