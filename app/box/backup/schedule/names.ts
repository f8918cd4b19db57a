/** The file names of scheduled backups. They have only letters, digits, `_`, `+` and `-` before the extension. */

import type { BackupManifest } from '../archive/manifest.ts';

const HOST_CHARACTERS_MAX = 60;

interface NameParts extends Pick<BackupManifest, 'madeAt' | 'serverId' | 'serverUrl' | 'isIncomplete'> {
  readonly isBeforeMigration: boolean;
}

/** Returns `picl-idp-TIME-HOST-ID.tar.gz`. A number follows the time if the clock has repeated it. */
export function chooseName(parts: NameParts, takenNames: readonly string[]): string {
  const time = new Date(parts.madeAt).toISOString().replace(/:|\.\d+/g, '');
  const host = URL.parse(parts.serverUrl ?? '')?.hostname ?? '';
  const words = [...host.slice(0, HOST_CHARACTERS_MAX).split(/\W+/), parts.serverId].filter(Boolean);
  if (parts.isIncomplete === true) words.push('incomplete');
  if (parts.isBeforeMigration) words.push('before-migration');
  const ending = `${words.join('-')}.tar.gz`;
  let name = `picl-idp-${time}-${ending}`;
  for (let number = 2; takenNames.includes(name); number += 1) name = `picl-idp-${time}${number}-${ending}`;
  return name;
}

/** Reads the mark from the name, because a history that version 0.6.0 has written lacks it. */
export function isIncomplete({ name }: { readonly name: string }): boolean {
  return /-incomplete(-before-migration)?\.tar\.gz$/.test(name);
}
