/** Resolves CloudFormation dynamic references, such as `{{resolve:ssm:NAME}}` and `{{resolve:secretsmanager:NAME}}`. */

import type { Properties, TemplateValue } from '../../operator/assembly.ts';
import { type Ask, at } from './handlers/resource-handler.ts';

const REFERENCE = /\{\{resolve:([a-z0-9-]+):([^}]+)\}\}/g;
/**
 * Matches a secret name or ARN (which contains colons), followed by the optional JSON key, version stage and version
 * ID.
 */
const SECRET =
  /^(arn:aws:secretsmanager:[^:]+:\d+:secret:[^:]+|[^:]+)(?::SecretString(?::([^:]*))?(?::([^:]*))?(?::([^:]*))?)?$/;

/**
 * Resolves all dynamic references in a value.
 * @throws the service's error, or a RangeError for an invalid reference.
 */
export async function lookUp(value: TemplateValue, ask: Ask): Promise<TemplateValue> {
  if (typeof value === 'string') return lookUpText(value, ask);
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return Promise.all(value.map((one: TemplateValue) => lookUp(one, ask)));
  const entries = Object.entries(value as Properties).map(async ([key, one]) => [key, await lookUp(one, ask)] as const);
  return Object.fromEntries(await Promise.all(entries));
}

async function lookUpText(text: string, ask: Ask): Promise<string> {
  let found = text;
  for (const [reference, service = '', place = ''] of text.matchAll(REFERENCE)) {
    const value =
      service === 'secretsmanager' ? await secretValue(place, ask) : await parameterValue(service, place, ask);
    found = found.replace(reference, () => value);
  }
  return found;
}

async function parameterValue(service: string, Name: string, ask: Ask): Promise<string> {
  if (service !== 'ssm' && service !== 'ssm-secure') {
    throw new RangeError(`dynamic reference: got ${service}, allowed: ssm, ssm-secure, secretsmanager`);
  }
  const answer = await ask('ssm:GetParameter', { Name, WithDecryption: service === 'ssm-secure' });
  return String(at(answer, 'Parameter.Value'));
}

async function secretValue(place: string, ask: Ask): Promise<string> {
  const [, SecretId, member = '', stage = '', version = ''] = SECRET.exec(place) ?? [];
  if (SecretId === undefined) throw new RangeError(`dynamic reference: got ${place}, allowed: SECRET:SecretString:KEY`);
  const { SecretString: text } = await ask('secretsmanager:GetSecretValue', {
    SecretId,
    ...(stage === '' ? {} : { VersionStage: stage }),
    ...(version === '' ? {} : { VersionId: version }),
  });
  if (member === '') return String(text);
  const value = at(JSON.parse(String(text)), member);
  if (value === undefined) throw new RangeError(`dynamic reference: the secret ${SecretId} has no key ${member}`);
  return String(value);
}
