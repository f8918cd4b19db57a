/** The checks of a complete existing user, in order and without their prefix. System tests compare real results with them. */

export const EXISTING_USER_CHECKS: readonly string[] = [
  'session',
  'password',
  'authenticator',
  'key',
  'new authorization code',
  'refresh token for Firefox',
  'refresh token for Firefox for Android',
  'refresh token for Firefox for iOS',
  'refresh token for Firefox Lockwise',
  'refresh token for Thunderbird',
  'old reset link',
  'old email links',
  'new reset link',
  'new email links',
  'backup code',
  'recovery key',
  'Sync uid',
  'record',
  'upload',
];
