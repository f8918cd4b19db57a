/**
 * Reads and writes the secrets on the volume of a box on AWS, for escrow. The scripts need no particular release, and
 * work while the box's service cannot start.
 */

import { createCipheriv, randomBytes } from 'node:crypto';
import { tryParseJson } from '../../app/platform/text/json-depth.ts';
import { IDENTITY_SECRETS } from '../../app/store-move/identity.ts';
import type { Environment } from '../../regions/schema.ts';
import { runScriptOnBox } from '../remote/box.ts';
import type { SecretHolder, SecretValues } from './holder.ts';

/** The box generates its other secrets again when they are missing. */
const FILES = IDENTITY_SECRETS.map(({ name, file }) => [name, file] as const);
/** The service has 70 s to stop. */
const WRITE_TIMEOUT_SECONDS = 120;
const READ_TIMEOUT_SECONDS = 30;

const READ = `
const { hash } = require("node:crypto");
return input.files.filter(([, file]) => fs.existsSync(data + "/secrets/" + file)).map(([name, file]) => {
  const text = fs.readFileSync(data + "/secrets/" + file, "utf8");
  return [name, input.hashes ? hash("sha256", text) : text];
});`;

/** SSM keeps each script in its command history, so values are sent encrypted with a key that the box uses once. */
const CREATE_KEY = `
const folder = fs.mkdtempSync(require("node:os").tmpdir() + "/picl-idp-escrow-");
const key = require("node:crypto").randomBytes(32);
fs.writeFileSync(folder + "/key", key);
return { folder, key: key.toString("base64") };`;

/** Writes as the service's user, so that a symbolic link in its folder cannot redirect a write by root. */
const WRITE = `
const [iv, body, tag] = input.parts.map((part) => Buffer.from(part, "base64"));
const key = fs.readFileSync(input.folder + "/key");
fs.rmSync(input.folder, { recursive: true });
const decipher = require("node:crypto").createDecipheriv("aes-256-gcm", key, iv).setAuthTag(tag);
const { uid, gid } = fs.statSync(data);
const caller = process.geteuid();
process.setegid(gid);
process.seteuid(uid);
fs.mkdirSync(data + "/secrets", { recursive: true, mode: 0o700 });
for (const [file, text] of JSON.parse(Buffer.concat([decipher.update(body), decipher.final()]))) {
  const path = data + "/secrets/" + file;
  if (fs.existsSync(path)) fs.copyFileSync(path, path + ".previous");
  fs.writeFileSync(path + ".new", text, { mode: 0o600, flush: true });
  fs.renameSync(path + ".new", path);
}
process.seteuid(caller);
require("node:child_process").execFileSync("systemctl", ["restart", "picl-idp-box"]);
return null;`;

export function openBoxSecrets(environment: Environment): SecretHolder {
  const run = <Result>(script: string, input: object, timeoutSeconds = READ_TIMEOUT_SECONDS) =>
    runScriptOnBox<Result>(environment, { script, input, timeoutSeconds });
  const readFiles = (hashes: boolean) => run<[name: string, text: string][]>(READ, { files: FILES, hashes });
  const writeFiles = async (values: SecretValues) => {
    const files = FILES.filter(([name]) => values.has(name)).map(([name, file]) => [
      file,
      JSON.stringify(values.get(name)),
    ]);
    const { folder, key } = await run<Record<'folder' | 'key', string>>(CREATE_KEY, {});
    const iv = randomBytes(12);
    const cipher = createCipheriv('aes-256-gcm', Buffer.from(key, 'base64'), iv);
    const body = Buffer.concat([cipher.update(JSON.stringify(files)), cipher.final()]);
    const parts = [iv, body, cipher.getAuthTag()].map((part) => part.toString('base64'));
    await run(WRITE, { folder, parts }, WRITE_TIMEOUT_SECONDS);
  };
  return {
    names: FILES.map(([name]) => name),
    versions: async () => new Map(await readFiles(true)),
    // A damaged file counts as a different value.
    read: async () => new Map((await readFiles(false)).map(([name, text]) => [name, tryParseJson(text) ?? null])),
    recover: async () => new Map(),
    write: async (values) => {
      if (values.size > 0) await writeFiles(values);
      return true;
    },
  };
}
