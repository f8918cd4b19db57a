/** Firefox preferences, and the files from which Firefox reads them. */

export type Preferences = Readonly<Record<string, string | number | boolean>>;

export interface PreferenceFile {
  /** Relative to the profile folder for `user.js`, and to the installation folder for AutoConfig. */
  readonly path: string;
  readonly text: string;
}

const AUTOCONFIG_SCRIPT = 'firefox.cfg';
const AUTOCONFIG_LOADER: Preferences = {
  'general.config.filename': AUTOCONFIG_SCRIPT,
  'general.config.obscure_value': 0,
  // By default, ESR runs the script outside the sandbox, with the browser's privileges.
  'general.config.sandbox_enabled': true,
};

/** With version 2, any script on the accounts server's origin gets the Sync key without a password. Our pairing uses 1. */
export const PAIRING_VERSION_PREFERENCE = 'identity.fxaccounts.pairing.version';

/** Sets the accounts server, from which Firefox discovers all other URLs. @param accountsUrl the public URL */
export function accountPreferences(accountsUrl: string): Preferences {
  return {
    'identity.fxaccounts.autoconfig.uri': accountsUrl,
    // Firefox needs this hidden preference even on loopback.
    ...(accountsUrl.startsWith('http:') ? { 'identity.fxaccounts.allowHttp': true } : {}),
    [PAIRING_VERSION_PREFERENCE]: 1,
  };
}

/** Firefox reapplies `user.js` on every start. */
export function userJsFile(preferences: Preferences): PreferenceFile {
  return { path: 'user.js', text: callsOf('user_pref', preferences) };
}

/**
 * Makes the preferences the defaults of every profile, to which a sign-out resets them.
 * @see https://support.mozilla.org/kb/customizing-firefox-using-autoconfig
 */
export function autoConfigFiles(preferences: Preferences): readonly PreferenceFile[] {
  return [
    { path: 'defaults/pref/autoconfig.js', text: callsOf('pref', AUTOCONFIG_LOADER) },
    { path: AUTOCONFIG_SCRIPT, text: `// Firefox skips the first line.\n${callsOf('defaultPref', preferences)}` },
  ];
}

/** AutoConfig executes these lines, so each argument is a JSON literal. Lines must end in LF, even on Windows. */
function callsOf(functionName: string, preferences: Preferences): string {
  return Object.entries(preferences)
    .map(([name, value]) => `${functionName}(${JSON.stringify(name)}, ${JSON.stringify(value)});\n`)
    .join('');
}
