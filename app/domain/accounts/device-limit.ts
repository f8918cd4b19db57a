/**
 * The maximum number of devices per account. This file has no imports, because the account page's browser script also
 * uses it.
 */

/** Registering a device beyond this limit is rejected. */
export const DEVICES_MAX = 500;
