/** Prepares a Firefox profile, and keeps what an existing one holds. */

import { lstatSync } from 'node:fs';
import { type FileHandle, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileAtomically } from '../../platform/files/atomic-file.ts';
import { type Preferences, userJsFile } from '../../platform/firefox/firefox-preferences.ts';

/** Turns off the welcome pages of a new profile. */
export const NO_WELCOME_PAGES: Preferences = {
  'browser.aboutwelcome.enabled': false,
  'browser.shell.checkDefaultBrowser': false,
  'browser.startup.homepage_override.mstone': 'ignore',
  'datareporting.policy.dataSubmissionPolicyBypassNotification': true,
  'termsofuse.bypassNotification': true,
};

/** Ends each line that we add to `user.js`, so that the next run can replace it. */
const LINE_MARKER = ' // added by picl-idp firefox';

/** Adds the preferences at the end of `user.js`, where they take precedence. */
export async function writePreferences(profileFolder: string, preferences: Preferences): Promise<void> {
  const { path, text } = userJsFile(preferences);
  const markedText = text.replaceAll('\n', `${LINE_MARKER}\n`);
  await replaceLines(join(profileFolder, path), (line) => line.trimEnd().endsWith(LINE_MARKER), markedText);
}

/**
 * Removes the outdated lines of a file, if it exists, and appends `text`. All other bytes, the mode and the owner are kept.
 * @throws Error for a symbolic link, whose target other profiles may share
 */
export async function replaceLines(file: string, isOutdated: (line: string) => boolean, text: string): Promise<void> {
  const stats = lstatSync(file, { throwIfNoEntry: false });
  if (stats === undefined) return writeFileAtomically(file, text);
  if (stats.isSymbolicLink())
    throw new Error(
      `${file} is a symbolic link, which other profiles may share: replace it with a copy, or choose another profile`,
    );
  // Latin-1 maps each byte to one character, so text in any encoding survives.
  const lines = (await readFile(file, 'latin1')).split('\n');
  const keptText = lines.filter((line) => !isOutdated(line)).join('\n');
  const separator = keptText === '' || keptText.endsWith('\n') ? '' : '\n';
  const content = Buffer.concat([Buffer.from(keptText, 'latin1'), Buffer.from(separator + text)]);
  const setAccess = async (handle: FileHandle): Promise<void> => {
    if (process.getuid?.() === 0) await handle.chown(stats.uid, stats.gid);
    await handle.chmod(stats.mode);
  };
  await writeFileAtomically(file, content, { setAccess });
}
