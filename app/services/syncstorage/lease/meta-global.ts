/** Reads the unencrypted `meta/global` record, which lists the engines (data types) that a user syncs. */

import { tryParseJson } from '../../../platform/text/json-depth.ts';

/** Firefox's record has well under 1,000 characters. Parsing megabytes would stall other users. */
const PAYLOAD_CHARACTERS_MAX = 16_384;
/** These are synced on their own: by Firefox View, before sleep, and after a push message. */
const QUICK_ENGINES = ['clients', 'tabs'];

export interface MetaGlobal {
  /** Undefined if the record is not in Firefox's format. */
  readonly syncId: string | undefined;
  /** Firefox lists only the engines that it has synced, and every device then turns off the others. */
  readonly engines: readonly string[] | undefined;
  /** The engines that the user has turned off. */
  readonly declined: readonly unknown[];
}

export function parseMetaGlobal(payload: string): MetaGlobal {
  const content = payload.length > PAYLOAD_CHARACTERS_MAX ? undefined : tryParseJson(payload);
  const { syncID, engines, declined }: Record<string, unknown> = Object(content);
  return {
    syncId: typeof syncID === 'string' ? syncID : undefined,
    engines: engines === undefined ? undefined : Object.keys(Object(engines)),
    declined: Array.isArray(declined) ? declined : [],
  };
}

/** Desktop Firefox stores the record without engines at a fresh start, and adds them after its upload. */
export function isUnfinished({ syncId, engines }: MetaGlobal): boolean {
  return syncId !== undefined && engines === undefined;
}

/** Whether it lists only devices and tabs, although the user has not declined passwords and bookmarks. */
export function looksTabsOnly({ engines, declined }: MetaGlobal): boolean {
  const isChosen = declined.includes('passwords') && declined.includes('bookmarks');
  return engines !== undefined && !isChosen && engines.every((name) => QUICK_ENGINES.includes(name));
}
