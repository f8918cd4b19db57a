/** Resolves CloudFormation dynamic references, such as `{{resolve:ssm:NAME}}` and `{{resolve:secretsmanager:NAME}}`. */

import type { Properties, TemplateValue } from '../../cli/topology/assembly.ts';
import { type ReadCall, valueAtPath } from './handlers/resource-handler.ts';

const REFERENCE = /\{\{resolve:([a-z0-9-]+):([^}]+)\}\}/g;
/**
 * Matches a secret name or ARN (which contains colons), followed by the optional JSON key, version stage and version
 * ID.
 */
const SECRET_REFERENCE =
  /^(arn:aws:secretsmanager:[^:]+:\d+:secret:[^:]+|[^:]+)(?::SecretString(?::([^:]*))?(?::([^:]*))?(?::([^:]*))?)?$/;

/**
 * Resolves all dynamic references in a value.
 * @throws the service's error, or a RangeError for an invalid reference.
 */
export async function resolveDynamicReferences(value: TemplateValue, query: ReadCall): Promise<TemplateValue> {
  if (typeof value === 'string') return resolveInString(value, query);
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value))
    return Promise.all(value.map((item: TemplateValue) => resolveDynamicReferences(item, query)));
  const entries = Object.entries(value as Properties).map(
    async ([key, child]) => [key, await resolveDynamicReferences(child, query)] as const,
  );
  return Object.fromEntries(await Promise.all(entries));
}

async function resolveInString(text: string, query: ReadCall): Promise<string> {
  let resolved = text;
  for (const [reference, service = '', referenceKey = ''] of text.matchAll(REFERENCE)) {
    const value =
      service === 'secretsmanager'
        ? await secretValue(referenceKey, query)
        : await parameterValue(service, referenceKey, query);
    resolved = resolved.replace(reference, () => value);
  }
  return resolved;
}

async function parameterValue(service: string, Name: string, query: ReadCall): Promise<string> {
  if (service !== 'ssm' && service !== 'ssm-secure') {
    throw new RangeError(`dynamic reference: got ${service}, allowed: ssm, ssm-secure, secretsmanager`);
  }
  const response = await query('ssm:GetParameter', { Name, WithDecryption: service === 'ssm-secure' });
  return String(valueAtPath(response, 'Parameter.Value'));
}

async function secretValue(referenceKey: string, query: ReadCall): Promise<string> {
  const [, SecretId, jsonKey = '', stage = '', version = ''] = SECRET_REFERENCE.exec(referenceKey) ?? [];
  if (SecretId === undefined)
    throw new RangeError(`dynamic reference: got ${referenceKey}, allowed: SECRET:SecretString:KEY`);
  const { SecretString: text } = await query('secretsmanager:GetSecretValue', {
    SecretId,
    ...(stage === '' ? {} : { VersionStage: stage }),
    ...(version === '' ? {} : { VersionId: version }),
  });
  if (jsonKey === '') return String(text);
  const value = valueAtPath(JSON.parse(String(text)), jsonKey);
  if (value === undefined) throw new RangeError(`dynamic reference: the secret ${SecretId} has no key ${jsonKey}`);
  return String(value);
}
