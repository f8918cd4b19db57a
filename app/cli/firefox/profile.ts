/** Prepares a Firefox profile. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Preferences, userJsFile } from '../../platform/firefox-preferences.ts';

/** Turns off the welcome pages of a new profile. */
export const NO_WELCOME_PAGES: Preferences = {
  'browser.aboutwelcome.enabled': false,
  'browser.shell.checkDefaultBrowser': false,
  'browser.startup.homepage_override.mstone': 'ignore',
  'datareporting.policy.dataSubmissionPolicyBypassNotification': true,
  'termsofuse.bypassNotification': true,
};

export async function writePreferences(profileFolder: string, preferences: Preferences): Promise<void> {
  const { path, text } = userJsFile(preferences);
  await writeFile(join(profileFolder, path), text);
}
