/** The advice for users whose Sync storage has been emptied or restored. Commands and the account page share it. */

/**
 * After such a change, Firefox uploads all its saved passwords, and the server gives them a new timestamp. The versions
 * of the first device thereby replace newer ones. The server cannot prevent that, because the records are encrypted.
 */
export const PASSWORD_ADVICE =
  'Saved passwords can revert to older versions. Close Firefox on your other devices if you still can. Export the saved passwords on your most recently used device, and sync it first. Delete the export afterwards.';

export const PASSWORD_ADVICE_FOR_OPERATORS = `Tell your users: "${PASSWORD_ADVICE}"`;
