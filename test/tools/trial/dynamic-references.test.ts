/** Tests dynamic references to Parameter Store and Secrets Manager. */

import { expect, test } from '@jest/globals';
import type { Properties } from '../../../cli/topology/assembly.ts';
import { resolveDynamicReferences } from '../../../tools/trial/dynamic-references.ts';
import type { ReadCall } from '../../../tools/trial/handlers/resource-handler.ts';

const ARN = 'arn:aws:secretsmanager:eu-west-1:222222222222:secret:idp/login-AbCdEf';

/** A fake region with one parameter and one secret that has two JSON keys. */
const ask: ReadCall = async (operation, parameters): Promise<Properties> => {
  const request = `${operation} ${JSON.stringify(parameters)}`;
  if (request === 'ssm:GetParameter {"Name":"/idp/size:2","WithDecryption":false}')
    return { Parameter: { Value: 'large' } };
  if (request === `secretsmanager:GetSecretValue {"SecretId":"${ARN}"}`)
    return { SecretString: '{"user":"mail","word":"$&"}' };
  if (request === 'secretsmanager:GetSecretValue {"SecretId":"idp/login","VersionStage":"AWSPREVIOUS"}') {
    return { SecretString: 'before' };
  }
  throw new Error(`not found: ${request}`);
};

test.each([
  ['resolves a parameter version inside a string', 't4g.{{resolve:ssm:/idp/size:2}}', 't4g.large'],
  ['resolves a JSON key of a secret by ARN', `{{resolve:secretsmanager:${ARN}:SecretString:word}}`, '$&'],
  [
    'resolves a whole secret at a version stage',
    '{{resolve:secretsmanager:idp/login:SecretString::AWSPREVIOUS}}',
    'before',
  ],
  ["leaves EC2's own resolve:ssm syntax unchanged", 'resolve:ssm:/image', 'resolve:ssm:/image'],
])('%s', async (_, text, expected) =>
  expect(await resolveDynamicReferences({ Values: [text, 1] }, ask)).toEqual({ Values: [expected, 1] }),
);

test.each([
  ['a missing parameter', '{{resolve:ssm:/none}}', 'not found: ssm:GetParameter {"Name":"/none"'],
  ['a missing JSON key', `{{resolve:secretsmanager:${ARN}:SecretString:port}}`, /has no key port$/],
  [
    'an unsupported service',
    '{{resolve:s3:bucket}}',
    'dynamic reference: got s3, allowed: ssm, ssm-secure, secretsmanager',
  ],
])('rejects %s', (_, text, message) => expect(resolveDynamicReferences(text, ask)).rejects.toThrow(message));
