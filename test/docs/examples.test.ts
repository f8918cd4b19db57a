/** Compiles the `@example`s in the doc comments of the construct library and the client. */

import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from '@jest/globals';
import { tempDir } from '../support/temp-dir.ts';

/** What the examples of each file may use without declaring it. */
const PREAMBLES = {
  'lib/cdk/index.ts': `import { App, Stack, Tags } from '${resolve('node_modules/aws-cdk-lib/index.js')}';
    import { addIdentityService, type IdentityService } from 'SOURCE';
    declare const app: App, idp: IdentityService;`,
  'app/client/client.ts': `import { type AccountsClient, createAccountsClient } from 'SOURCE';
    declare const client: AccountsClient, email: string, password: string, sessionToken: string;`,
};

test('every example compiles', () => {
  const folder = tempDir();
  const files = Object.entries(PREAMBLES).map(([source, preamble], index) => {
    const examples = [...readFileSync(source, 'utf8').matchAll(/@example\s(.*?)\*\//gs)];
    expect(examples.length).toBeGreaterThan(2);
    const blocks = examples.map(([, code = '']) => `{${code.replaceAll(/^ *\*/gm, '')}}`);
    const file = join(folder, `examples-${index}.mts`);
    writeFileSync(file, [preamble.replace('SOURCE', resolve(source)), ...blocks].join('\n'));
    return file;
  });
  const compilerOptions = {
    noUnusedLocals: false,
    incremental: false,
    rootDir: '/',
    typeRoots: [resolve('node_modules/@types')],
  };
  writeFileSync(
    join(folder, 'tsconfig.json'),
    JSON.stringify({ extends: resolve('tsconfig.json'), compilerOptions, files, include: [] }),
  );
  const { status, stdout } = spawnSync('node_modules/.bin/tsc', ['--noEmit', '--project', folder], {
    encoding: 'utf8',
  });
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
});
