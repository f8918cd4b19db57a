/** Settings for `machine.js attach`, which attaches an instance's volume and Elastic IP. */

import * as z from 'zod';
import { HOUR_MS } from '../../platform/durations.ts';
import { type Environment, readConfig } from '../../platform/settings/config.ts';
import { absolutePath, integerFrom, text } from '../../platform/settings/setting-types.ts';

/** An EC2 tag that identifies one resource of its type in a zone. */
export const tag = text('a tag as KEY=VALUE, each of letters, digits and _.:/@-', (value) =>
  /^[\w.:/@-]{1,128}=[\w.:/@-]{1,256}$/.test(value),
).transform((value) => ({ key: value.slice(0, value.indexOf('=')), value: value.slice(value.indexOf('=') + 1) }));

/** Stricter than the shared region schema, because the value becomes part of the EC2 endpoint's host name. */
const region = text('an AWS region, for example us-east-1', (value) => /^[a-z]{2}(-[a-z]+)+-\d$/.test(value));

/** The CDK app validates user data against this schema too. */
export const ATTACH_SETTINGS = z.strictObject({
  ATTACH_REGION: region.describe("the instance's region"),
  ATTACH_VOLUME_TAG: tag.describe("the tag of the EBS volume to attach, in the instance's zone"),
  ATTACH_MOUNT_POINT: absolutePath.describe('the directory on which to mount the volume'),
  ATTACH_ADDRESS_ALLOCATION_TAG: tag.optional().describe('the tag of the Elastic IP to associate; none if unset'),
  ATTACH_WAIT_MS_MAX: integerFrom(1, HOUR_MS).describe(
    'the total time to wait for the previous instance to release the volume and for the device to appear',
  ),
});

export type AttachConfig = Readonly<z.infer<typeof ATTACH_SETTINGS>>;

/**
 * Reads the ATTACH_* environment variables.
 * @throws ConfigError that lists every invalid setting.
 */
export function readAttachConfig(environment: Environment): AttachConfig {
  return readConfig('ATTACH_', ATTACH_SETTINGS, environment);
}
