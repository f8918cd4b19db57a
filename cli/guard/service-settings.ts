/**
 * Guard rules for changes to instances' settings that harm existing users. A deploy's smoke test misses them, because
 * its account is small and uses only built-in clients.
 */

import { allClients } from '../../app/domain/oauth/clients.ts';
import { type AssembledStack, asObject, keyOf, resourcesOf, type StackResource } from '../topology/assembly.ts';
import { LAUNCH_TEMPLATE } from '../topology/instance-groups.ts';
import { extractScript } from '../topology/user-data.ts';
import type { BeforeAfter } from './before-after.ts';
import type { Refusal } from './refusal.ts';

/** The quota of every release so far if its setting is absent, on a box and on a cluster. Templates do not show it. */
export const DEFAULT_QUOTA_MIB = 1000;

const STORAGE_FILE = /\/(box|syncstorage)\.env\b/;
const QUOTA_SETTING = /^(?:BOX_STORAGE|SYNCSTORAGE)_QUOTA_MIB=(\d+)$/m;
const ACCOUNTS_FILE = /\/(box|webhead)\.env\b/;
const CLIENTS_SETTING = /^(?:BOX|WEBHEAD)_OAUTH_CLIENTS=(.*)$/m;
const CLIENT_ID = /(?<="id":")[0-9a-f]{16}/g;

/** A launch template, and the user data of the deployed ones that it succeeds. */
interface ScriptChange {
  readonly resource: string;
  readonly script: string;
  readonly oldScripts: readonly string[];
}

/** @param stackSets the stacks of one environment. */
export function refusedSettingChanges(stackSets: BeforeAfter): readonly Refusal[] {
  return [
    ...scriptChanges(stackSets, STORAGE_FILE).flatMap(refuseLowerQuota),
    ...scriptChanges(stackSets, ACCOUNTS_FILE).flatMap(refuseRemovedClients),
  ];
}

/** Returns the user data as text. The rules do not parse all of it, because it may come from another release. */
export function scriptOf({ resource }: StackResource): string {
  return extractScript(asObject(resource.Properties?.['LaunchTemplateData'])['UserData']) ?? '';
}

/** A new stack takes over the users of all others, as when a box becomes clusters. */
function scriptChanges({ before, after }: BeforeAfter, settingsFile: RegExp): readonly ScriptChange[] {
  const templatesIn = (stacks: readonly AssembledStack[]) =>
    resourcesOf(stacks, LAUNCH_TEMPLATE).filter((template) => settingsFile.test(scriptOf(template)));
  const deployed = templatesIn(before);
  return templatesIn(after).map((template) => {
    const inSameStack = deployed.filter(({ stack }) => stack.name === template.stack.name);
    const predecessors = inSameStack.length > 0 ? inSameStack : deployed;
    return { resource: keyOf(template), script: scriptOf(template), oldScripts: predecessors.map(scriptOf) };
  });
}

function refuseLowerQuota({ resource, script, oldScripts }: ScriptChange): readonly Refusal[] {
  const quotaOf = (text: string) => Number(QUOTA_SETTING.exec(text)?.[1] ?? DEFAULT_QUOTA_MIB);
  const from = Math.max(...oldScripts.map(quotaOf));
  const to = quotaOf(script);
  if (to >= from) return [];
  return [
    {
      resource,
      what: `lowers the Sync quota from ${from} to ${to} MiB`,
      why: 'Users who store more can no longer add data, and their browsers show no error.',
      way: [
        `Keep the quota at ${from} MiB, or accept the change if \`npx picl-idp accounts list\` shows no such user.`,
      ],
      isBreaking: true,
      isAllowedInRollback: true,
    },
  ];
}

function refuseRemovedClients({ resource, script, oldScripts }: ScriptChange): readonly Refusal[] {
  const idsOf = (text: string): readonly string[] => CLIENTS_SETTING.exec(text)?.[1]?.match(CLIENT_ID) ?? [];
  // A built-in client keeps working without the entry that overrode it.
  const remaining = new Set([...idsOf(script), ...allClients([]).keys()]);
  const removed = [...new Set(oldScripts.flatMap(idsOf))].filter((id) => !remaining.has(id));
  return removed.map((id) => ({
    resource,
    what: `removes the OAuth client ${id}`,
    why: 'Its users can neither sign in nor refresh their tokens.',
    way: ['Keep it in `oauthClients`, or accept the change if the client is retired.'],
    isBreaking: true,
    isAllowedInRollback: true,
  }));
}
