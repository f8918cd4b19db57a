/**
 * The guard's rule for a role that loses a secret which its instances' settings name. Running services have read the
 * secret already, so the deploy can succeed, and only the next instance fails.
 */

import { SECRET_READER_TAG } from '../../lib/model/names.ts';
import { matches } from '../account-setup/policy-document.ts';
import {
  type AssembledStack,
  asArray,
  asObject,
  keyOf,
  type Properties,
  referredId,
  resourcesOf,
  type StackResource,
  type TemplateValue,
  tagOf,
} from '../topology/assembly.ts';
import { LAUNCH_TEMPLATE } from '../topology/instance-groups.ts';
import type { BeforeAfter } from './before-after.ts';
import type { Refusal } from './refusal.ts';
import { scriptOf } from './service-settings.ts';

const READ_ACTION = 'secretsmanager:GetSecretValue';
const SECRET_IN_SETTING = /(?<==secretsmanager:)\S+/g;

interface DeniedRead {
  /** The role's key. */
  readonly role: string;
  readonly secret: string;
}

/** @param stackSets the stacks of one environment. */
export function refusedSecretLosses({ before, after }: BeforeAfter): readonly Refusal[] {
  const alreadyDenied = deniedReads(before);
  return deniedReads(after)
    .filter(({ role, secret }) => !alreadyDenied.some((old) => old.role === role && old.secret === secret))
    .map(({ role, secret }) => ({
      resource: role,
      what: `cannot read the secret ${secret}, which its instances' settings name`,
      why: 'Running instances may keep working, but the next one cannot start.',
      way: ["Allow the role to read it, in its own policy and in the secret's, or remove the setting too."],
      isBreaking: true,
    }));
}

function deniedReads(stacks: readonly AssembledStack[]): readonly DeniedRead[] {
  const readers = readersBySecret(stacks);
  return resourcesOf(stacks, LAUNCH_TEMPLATE).flatMap((template) => {
    const role = roleOf(template);
    if (role === undefined) return [];
    const tag = tagOf(role.resource, SECRET_READER_TAG);
    // A secret's policy does not restrict a role without the tag.
    const isReader = (secret: string) => tag === undefined || matches(readers.get(secret) ?? '*', tag);
    return [...new Set(scriptOf(template).match(SECRET_IN_SETTING))]
      .filter((secret) => !(isAllowedByRole(role, secret) && isReader(secret)))
      .map((secret) => ({ role: keyOf(role), secret }));
  });
}

/** Returns undefined if another stack has the role. */
function roleOf({ stack, resource }: StackResource): StackResource | undefined {
  const { Resources: resources } = stack.template;
  const { IamInstanceProfile: profile } = asObject(resource.Properties?.['LaunchTemplateData']);
  const roles = resources[referredId(asObject(profile)['Arn']) ?? '']?.Properties?.['Roles'];
  const id = referredId(asArray(roles)[0]) ?? '';
  const role = resources[id];
  return role && { stack, id, resource: role };
}

/** Conditions are not evaluated, so only a denial without any counts. */
function isAllowedByRole({ stack, resource }: StackResource, secret: string): boolean {
  const arn = `arn:aws:secretsmanager:${stack.region}:${stack.account}:secret:${secret}-??????`;
  const statements = asArray(resource.Properties?.['Policies'])
    .flatMap((policy) => statementsOf(asObject(policy)['PolicyDocument']))
    .filter(({ Action, Resource }) => matches(stringsOf(Action), READ_ACTION) && matches(stringsOf(Resource), arn));
  const isDenied = statements.some(({ Effect, Condition }) => Effect === 'Deny' && Condition === undefined);
  return !isDenied && statements.some(({ Effect }) => Effect === 'Allow');
}

/** Returns the values of `SECRET_READER_TAG` that each secret's resource policy admits, by the secret's name. */
function readersBySecret(stacks: readonly AssembledStack[]): ReadonlyMap<string, readonly string[]> {
  const conditionKey = `aws:PrincipalTag/${SECRET_READER_TAG}`;
  const entries = resourcesOf(stacks, 'AWS::SecretsManager::ResourcePolicy').flatMap(({ stack, resource }) => {
    const { SecretId: secretId, ResourcePolicy: document } = resource.Properties ?? {};
    const name = String(stack.template.Resources[referredId(secretId) ?? '']?.Properties?.['Name']);
    return statementsOf(document)
      .map(({ Condition }) => asObject(Condition))
      .filter((condition) => conditionKey in asObject(condition['Null']))
      .map((condition) => [name, stringsOf(asObject(condition['StringNotLike'])[conditionKey])] as const);
  });
  return new Map(entries);
}

function statementsOf(document: TemplateValue | undefined): readonly Properties[] {
  return asArray(asObject(document)['Statement']).map(asObject);
}

function stringsOf(value: TemplateValue | undefined): readonly string[] {
  return typeof value === 'string' ? [value] : asArray(value).filter((item) => typeof item === 'string');
}
