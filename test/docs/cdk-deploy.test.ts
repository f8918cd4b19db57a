/** Tests that the commands in docs/aws/cdk-deploy.md are the planner's. */

import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { CDK_DEPLOY_PAGE, withPlannedCommands } from '../../tools/docs/cdk-deploy-page.ts';

const page = readFileSync(CDK_DEPLOY_PAGE, 'utf8');

const withEmptyBlocks = page.replaceAll(/(?<=writes this block: .* -->\n```sh\n)[^`]*/g, '');

test('the page has the current commands: npm run docs updates it', () => {
  expect(withEmptyBlocks).not.toBe(page);
  expect(page).toBe(withPlannedCommands(withEmptyBlocks));
});

test('a page without a generated block is an error', () =>
  expect(() => withPlannedCommands(page.replace('block: one-region', ''))).toThrow('has no block that starts with'));
