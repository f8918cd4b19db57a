/** Tests that `help COMMAND` and `COMMAND --help` agree, for every command and subcommand. */

import { resolve } from 'node:path';
import { expect, test } from '@jest/globals';
import { runIn } from '../support/stacks/checkout.ts';
import { tempDir } from '../support/temp-dir.ts';

const TEST_TIMEOUT_MS = 300_000;
/** A line in a list of commands. The examples below such a list follow an empty line. */
const COMMAND_LINE = /^ {2}([a-z][a-z-]*) /gm;

// Help needs no project.
const folder = tempDir();
const piclIdp = (...args: string[]) => runIn(folder, [resolve('bin/picl-idp.cjs'), ...args]);

const commandsIn = (list: string) =>
  [...list.matchAll(COMMAND_LINE)].map(([, name = '']) => name).filter((name) => name !== 'help');
const subcommandsIn = (help: string) => commandsIn(/^Commands:\n(?:.+\n)+/m.exec(help)?.[0] ?? '');

test(
  'both forms print the same usage and options for every command and subcommand',
  () => {
    const paths = commandsIn(piclIdp('--help').stdout).map((name) => [name]);
    for (const path of paths) {
      const withOption = piclIdp(...path, '--help');
      expect(withOption).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(
          new RegExp(`^Usage: picl-idp ${path.join(' ')} \\[options\\].* -h, --help `, 's'),
        ),
      });
      expect({ path, ...piclIdp('help', ...path) }).toMatchObject({ path, code: 0, stdout: withOption.stdout });
      paths.push(...subcommandsIn(withOption.stdout).map((name) => [...path, name]));
    }
    expect(paths.map((path) => path.join(' '))).toEqual(
      expect.arrayContaining(['start', 'destroy', 'release bake', 'keys authorities prepare']),
    );
  },
  TEST_TIMEOUT_MS,
);

test.each([
  ['start', '--port <number>'],
  ['destroy', '--dry-run'],
  ['synth', 'topic-policy-sids'],
])('help %s shows %s', (command, text) => {
  expect(piclIdp('help', command).stdout).toContain(text);
});

test.each([['--output'], ['--']])('help ignores a further argument %s, which would make the command run', (last) => {
  expect(piclIdp('help', 'synth', last)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^Usage: picl-idp synth /),
  });
});

test('help for an unknown command lists the commands, and exits with 1', () => {
  expect(piclIdp('help', 'no-such')).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringContaining('Run a server on this host:'),
  });
});
