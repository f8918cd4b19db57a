/** Tests that the README's Compose commands are those of the self-hosting guide, which the Docker tests run. */

import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';

function firstShellBlock(page: string, heading: string): string | undefined {
  const sections = readFileSync(page, 'utf8').split(/^#{2,} /m);
  const section = sections.find((candidate) => candidate.startsWith(`${heading}\n`)) ?? '';
  return /```sh\n(.*?)```/s.exec(section)?.[1];
}

test("the README's Compose commands equal the guide's", () => {
  const guideCommands = firstShellBlock('docs/self-hosting/self-hosting.md', 'In a container');
  expect(guideCommands).toContain('docker compose up');
  expect(firstShellBlock('README.md', 'At home')).toBe(guideCommands);
});
