/** Tests which settings a launch template's user data holds. */

import { expect, test } from '@jest/globals';
import { Annotations, Match } from 'aws-cdk-lib/assertions';
import { extractScript } from '../../../cli/topology/user-data.ts';
import { createLaunchTemplate } from '../../../lib/instance/launch-template.ts';
import type { Settings } from '../../../lib/instance/user-data.ts';
import type { KnownSettings } from '../../../regions/schema.ts';
import { DEV, IMAGE, onlyIn, regionOf, stackIn } from '../../support/construct-stack.ts';

/**
 * Uses the mail sink's settings, because those of a Cassandra node have no defaults.
 * @param schema the settings of an image's own release, which only Cassandra images have.
 */
function render(settings: Settings, schema?: KnownSettings) {
  const stack = stackIn(DEV, regionOf(DEV, 0));
  createLaunchTemplate(stack, 'Template', {
    environment: DEV,
    name: 'mail-sink',
    image: { ...IMAGE, release: schema && { units: [], settings: { 'mail-sink': schema } } },
    instanceType: 't4g.small',
    profileArn: 'arn:aws:iam::111111111111:instance-profile/node',
    securityGroupIds: [],
    userData: { role: 'mail-sink', files: [{ name: 'mail-sink', settings }] },
  });
  const { LaunchTemplateData: data } = onlyIn(stack, 'AWS::EC2::LaunchTemplate').Properties;
  const warnings = Annotations.fromStack(stack).findWarning('*', Match.anyValue());
  return {
    lines: extractScript(data.UserData)?.match(/^MAIL_SINK_.*/gm),
    warnings: warnings.map(({ entry }) => String(entry.data)).filter((text) => text.includes('MAIL_SINK_')),
  };
}

test('default values are omitted, and the others are sorted like their schema', () =>
  expect(render({ MAIL_SINK_LOG_LEVEL: 'info', MAIL_SINK_SMTP_PORT: '25', MAIL_SINK_HTTP_PORT: '80' })).toEqual({
    lines: ['MAIL_SINK_HTTP_PORT=80', 'MAIL_SINK_SMTP_PORT=25'],
    warnings: [],
  }));

test('a name that is no setting is an error', () =>
  expect(() => render({ MAIL_SINK_COLOUR: 'red' })).toThrow('mail-sink.env: MAIL_SINK_COLOUR is not a setting'));

test("a Cassandra node gets a value that differs only from its own release's default", () =>
  expect(render({ MAIL_SINK_LOG_LEVEL: 'info' }, { MAIL_SINK_LOG_LEVEL: { default: 'warn' } }).lines).toEqual([
    'MAIL_SINK_LOG_LEVEL=info',
  ]));

test('a Cassandra node gets no setting that its release lacks, with a warning unless it is the default', () => {
  const settings = { MAIL_SINK_HTTP_PORT: '80', MAIL_SINK_SMTP_PORT: '25', MAIL_SINK_LOG_LEVEL: 'info' };
  expect(render(settings, { MAIL_SINK_HTTP_PORT: 'required' })).toEqual({
    lines: ['MAIL_SINK_HTTP_PORT=80'],
    warnings: [expect.stringContaining('MAIL_SINK_SMTP_PORT is omitted, because the release in ami-00000000000000001')],
  });
});
