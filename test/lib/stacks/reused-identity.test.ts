/** `mail.reuseIdentityIn`: a region sends with an SES identity that already exists. */

import { expect, test } from '@jest/globals';
import { resourcesOf } from '../../../cli/topology/assembly.ts';
import { europeanEnvironment, synthesized } from '../../support/stacks/european-environment.ts';

const mail = { via: 'ses' as const, sender: 'accounts@perf.example.net', reuseIdentityIn: ['eu-west-1'] };
const stacks = synthesized(europeanEnvironment({ mail }));
const stacksWithText = (text: string) =>
  stacks.filter(({ template }) => JSON.stringify(template).includes(text)).map(({ name }) => name);

test('only the other region creates an identity and DKIM records', () => {
  expect(stacksWithText('AWS::SES::EmailIdentity')).toEqual(['perf-eu-central-1-edge']);
  expect(stacksWithText('DkimDNSTokenName')).toEqual(['perf-eu-central-1-edge']);
});

test('both regions have a configuration set, and dbwriters name it where the identity is reused', () => {
  expect(resourcesOf(stacks, 'AWS::SES::ConfigurationSet')).toHaveLength(2);
  expect(stacksWithText('DBWRITER_SES_CONFIGURATION_SET=perf')).toEqual(['perf-eu-west-1-services']);
});

test('the logical id by which doctor recognizes our own identity stays the same', () =>
  expect(resourcesOf(stacks, 'AWS::SES::EmailIdentity').map(({ id }) => id)).toEqual(['MailIdentityCD921232']));
