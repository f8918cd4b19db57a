/** Tests the YAML writer and the settings parser. */

import { expect, test } from '@jest/globals';
import { parseYamlSettings, writeYaml } from '../../../../../app/cassandra/node/configuration/yaml.ts';

const SECTION = {
  comment: 'A part.',
  settings: {
    name: 'picl-idp',
    address: '10.0.0.1',
    wait: '1500ms',
    rate: '64MiB/s',
    enabled: false,
    threads: 32,
    share: 0.5,
    folders: ['/data/a', 'b c'],
    options: { mode: 'all', factory: { class_name: 'a.B' } },
    seeds: [{ class_name: 'a.Seeds', parameters: [{ seeds: '10.0.0.1,10.0.0.2' }] }],
  },
};

test('quotes only ambiguous values', () => {
  expect(writeYaml(['First.', 'Second.'], [SECTION])).toBe(`# First.
# Second.

# A part.
name: picl-idp
address: "10.0.0.1"
wait: 1500ms
rate: 64MiB/s
enabled: false
threads: 32
share: 0.5
folders: [/data/a, "b c"]
options:
  mode: all
  factory:
    class_name: a.B
seeds:
  - class_name: a.Seeds
    parameters:
      - seeds: "10.0.0.1,10.0.0.2"
`);
});

test.each(['true', 'No', 'null', '1e3', '0x10', '007', '', '#', 'a: b', '-1'])('quotes the string %j', (value) => {
  expect(writeYaml([], [{ comment: 'A part.', settings: { value } }])).toContain(`value: ${JSON.stringify(value)}\n`);
});

test('reads each setting by its dotted path', () => {
  const settings = parseYamlSettings(writeYaml([], [SECTION]));
  expect(Object.fromEntries(settings)).toEqual({
    name: 'picl-idp',
    address: '"10.0.0.1"',
    wait: '1500ms',
    rate: '64MiB/s',
    enabled: 'false',
    threads: '32',
    share: '0.5',
    folders: '[/data/a, "b c"]',
    'options.mode': 'all',
    'options.factory.class_name': 'a.B',
    'seeds.class_name': 'a.Seeds',
    'seeds.parameters.seeds': '"10.0.0.1,10.0.0.2"',
  });
});

test('appends unrecognized lines to the previous setting', () => {
  const settings = parseYamlSettings('folders:\n  - /data/a\n  - /data/b\n# threads: 1\nthreads: 2 # more\n');
  expect(Object.fromEntries(settings)).toEqual({ folders: '- /data/a - /data/b', threads: '2 # more' });
});
