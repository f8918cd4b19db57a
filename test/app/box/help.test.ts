/** Pins the output of `npm start -- --help`, because users and scripts depend on these options. */

import { readFileSync } from 'node:fs';
import { afterEach, expect, jest, test } from '@jest/globals';
import { loadBoxConfig } from '../../../app/box/options.ts';

afterEach(() => {
  jest.restoreAllMocks();
});

test('the help lists every option with its default', () => {
  const printed: string[] = [];
  jest.spyOn(process.stdout, 'write').mockImplementation((text) => printed.push(String(text)) > 0);
  jest.spyOn(process, 'exit').mockImplementation(() => {
    throw new Error('the process ends');
  });
  expect(() => loadBoxConfig({ parameters: ['--help'], environment: {} })).toThrow('the process ends');
  expect(printed.join('')).toBe(readFileSync('test/app/box/help.txt', 'utf8'));
});
