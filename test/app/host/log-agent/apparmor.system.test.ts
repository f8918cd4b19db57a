/** Validates the log agent's AppArmor rules with apparmor_parser. */

import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from '@jest/globals';
import { LOG_FOLDERS } from '../../../../app/host/log-agent/folders.ts';
import {
  APPARMOR_FOLDER,
  APPARMOR_PARSER,
  PROGRAM_ENVIRONMENT,
  UNPACK_TIMEOUT_MS,
  unpackPrograms,
} from '../../../../tools/rigs/log-agent.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const run = promisify(execFile);
const RULE = readFileSync('app/host/units/picl-idp.apparmor', 'utf8');
/** Debian has no rsyslog profile. This one includes `rsyslog.d` in the same way as Ubuntu 24.04's. */
const PROFILE = `include <tunables/global>
profile rsyslogd /usr/sbin/rsyslogd {
  include <abstractions/base>
  include if exists <rsyslog.d>
}
`;

let folder: string;
beforeAll(async () => {
  await unpackPrograms();
  folder = tempDir();
  cpSync(APPARMOR_FOLDER, folder, { recursive: true });
  mkdirSync(join(folder, 'rsyslog.d'));
  writeFileSync(join(folder, 'usr.sbin.rsyslogd'), PROFILE);
}, UNPACK_TIMEOUT_MS);

/** Parses the profile with the given rules, without loading it into the kernel. */
function parse(rule: string, ...options: readonly string[]) {
  writeFileSync(join(folder, 'rsyslog.d/picl-idp'), rule);
  const parameters = ['--skip-kernel-load', '--skip-cache', '--base', folder, ...options];
  return run(APPARMOR_PARSER, [...parameters, join(folder, 'usr.sbin.rsyslogd')], { env: PROGRAM_ENVIRONMENT });
}

test('the rules parse within the rsyslogd profile, and a typo is rejected', async () => {
  await parse(RULE);
  await expect(parse(RULE.replace(' rwk,', ' rwq,'))).rejects.toMatchObject({ code: 1 });
});

test("the rules grant access to the agent's state and configuration directories", async () => {
  const { stdout } = await parse(RULE, '--preprocess');
  expect(stdout).toContain(`${LOG_FOLDERS.positions}/* rwk,`);
  expect(stdout).toContain(`${LOG_FOLDERS.configuration.replace('/run', '@{run}')}/* r,`);
});
