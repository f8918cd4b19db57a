/** Runs `picl-idp` or a script on the instance of a single-instance environment, through SSM Run Command. */

import { createDecipheriv, createECDH, hash } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import { systemClock } from '../../app/platform/concurrency/waiting.ts';
import { primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { runCommand } from '../aws/run-command.ts';
import { runningInstances } from '../aws/tunnel.ts';

/** Allows for `nodes drain` and `purge`, which resume if they are run again. */
const TIMEOUT_SECONDS = 900;
const CURVE = 'prime256v1';
const CIPHER = 'aes-256-gcm';

/** Script text that defines `runCli(args, env)`, which runs the CLI as the data folder's owner and returns a `BoxResult`. */
export const DEFINE_RUN_CLI = `
function runCli(args, env) {
  const { uid, gid } = fs.statSync(data);
  args.splice(args.includes("--") ? args.indexOf("--") : args.length, 0, "--data", data);
  const { status, stdout, stderr, error } = require("node:child_process").spawnSync(process.execPath,
    ["/opt/picl-idp/release/picl-idp.js", ...args],
    { uid, gid, cwd: "/", encoding: "utf8", env: { ...process.env, ...env } });
  return { status: status ?? 1, stdout: stdout ?? "", stderr: error?.message ?? stderr };
}`;

/**
 * A result can hold invitation links and secrets, and SSM keeps it in the command history, so it is encrypted for the
 * caller. Each key is used once, which makes the fixed IV safe.
 */
const programOf = (script: string) => `
const { input, publicKey } = JSON.parse(Buffer.from(process.argv[1], "base64"));
const { createCipheriv, createECDH, hash } = require("node:crypto");
const result = JSON.stringify(((fs, data) => {${script}})(require("node:fs"), "/var/lib/picl-idp/box"));
const ecdh = createECDH("${CURVE}");
const ownKey = ecdh.generateKeys();
const cipher = createCipheriv("${CIPHER}", hash("sha256", ecdh.computeSecret(publicKey, "base64"), "buffer"), Buffer.alloc(12));
const body = Buffer.concat([cipher.update(require("node:zlib").gzipSync(result)), cipher.final()]);
console.log([ownKey, body, cipher.getAuthTag()].map((part) => part.toString("base64")).join(" "));`;

export interface BoxResult {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** @throws Error if the command cannot be sent, or its result cannot be read. */
export function runOnBox(
  environment: Environment,
  args: readonly string[],
  timeoutSeconds = TIMEOUT_SECONDS,
): Promise<BoxResult> {
  const script = `${DEFINE_RUN_CLI} return runCli(input.args);`;
  return runScriptOnBox(environment, { script, input: { args }, timeoutSeconds });
}

interface BoxScript {
  /** The body of a JavaScript function, without single quotes. It can use `input`, `fs`, and `data`, the data folder. */
  readonly script: string;
  /** SSM keeps this in the command history, unencrypted. */
  readonly input: object;
  readonly timeoutSeconds: number;
}

/** Runs a script as root. @returns what it returns. */
export async function runScriptOnBox<Result>(
  environment: Environment,
  { script, input, timeoutSeconds }: BoxScript,
): Promise<Result> {
  const { name, account } = environment;
  const region = primaryRegion(environment).name;
  await requireAccount({ account, region });
  const [instanceId] = await runningInstances({ environment: name, region }, 'box');
  if (instanceId === undefined) throw new Error(`no instance of ${name} is running in ${region}`);
  const ecdh = createECDH(CURVE);
  const argument = Buffer.from(JSON.stringify({ input, publicKey: ecdh.generateKeys('base64') })).toString('base64');
  const command = `/opt/picl-idp/node/bin/node -e '${programOf(script)}' ${argument}`;
  const output = await runCommand({ region, instanceId, clock: systemClock }, command, timeoutSeconds);
  const [, boxKey = '', body = '', tag] = /^(\S+) (\S+) (\S+==)$/m.exec(output) ?? [];
  if (tag === undefined)
    throw new Error('the command ran, but SSM truncated its output: ask for less, for example with --limit');
  const key = hash('sha256', ecdh.computeSecret(boxKey, 'base64'), 'buffer');
  const decipher = createDecipheriv(CIPHER, key, Buffer.alloc(12)).setAuthTag(Buffer.from(tag, 'base64'));
  return JSON.parse(gunzipSync(Buffer.concat([decipher.update(body, 'base64'), decipher.final()])).toString());
}
