/** Runs Firefox as a child process with a given profile. */

import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Preferences } from '../../platform/firefox/firefox-preferences.ts';
import { acceptCertificate, type ServerCertificate } from './certificate.ts';
import { NO_WELCOME_PAGES, writePreferences } from './profile.ts';

/**
 * Flags for starting a separate Firefox instance. On Windows, the launcher must also be told to wait for the browser.
 */
const SEPARATE_INSTANCE_FLAGS = process.platform === 'win32' ? ['--no-remote', '--wait-for-browser'] : ['--no-remote'];
const STDERR_TAIL_LENGTH = 1000;

interface RunFirefoxOptions {
  readonly program: string;
  /** If undefined, a temporary profile is created and removed afterwards. */
  readonly profileFolder: string | undefined;
  readonly preferences: Preferences;
  /** If undefined, the profile trusts only public CAs. */
  readonly certificate: ServerCertificate | undefined;
  /** The page that Firefox opens first. */
  readonly page: string;
}

/** Resolves when the browser exits. @throws Error with the end of its stderr if it fails */
export async function runFirefox(options: RunFirefoxOptions): Promise<void> {
  const { program, profileFolder, preferences, certificate, page } = options;
  const folder = profileFolder ?? (await mkdtemp(join(temporaryFolder(), 'picl-idp-firefox-')));
  try {
    await mkdir(folder, { recursive: true });
    // This comes first, so that a failure never leaves the profile with a server that it does not trust.
    if (certificate !== undefined) await acceptCertificate(folder, certificate);
    // Firefox copies `user.js` into `prefs.js`, over the user's own choices.
    const isNew = !existsSync(join(folder, 'prefs.js'));
    await writePreferences(folder, isNew ? { ...NO_WELCOME_PAGES, ...preferences } : preferences);
    await runUntilExit(program, [...SEPARATE_INSTANCE_FLAGS, '--profile', folder, page]);
  } finally {
    if (profileFolder === undefined) await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Ubuntu's Firefox is a snap, which cannot access the system's temporary folder. */
function temporaryFolder(): string {
  const snapFolder = join(homedir(), 'snap/firefox/common');
  return existsSync(snapFolder) ? snapFolder : tmpdir();
}

async function runUntilExit(program: string, parameters: readonly string[]): Promise<void> {
  const child = spawn(program, parameters, { stdio: ['ignore', 'ignore', 'pipe'] });
  let stderrTail = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderrTail = (stderrTail + text).slice(-STDERR_TAIL_LENGTH);
  });
  // On a signal, stop the browser first, so that its profile can be removed.
  const stopBrowser = () => void child.kill('SIGTERM');
  process.on('SIGINT', stopBrowser).on('SIGTERM', stopBrowser);
  try {
    const code = await new Promise<number | null>((resolve, reject) => child.on('error', reject).on('close', resolve));
    if (code !== null && code !== 0) throw new Error(`${program} exited with code ${code}: ${stderrTail.trim()}`);
  } finally {
    process.off('SIGINT', stopBrowser).off('SIGTERM', stopBrowser);
  }
}
