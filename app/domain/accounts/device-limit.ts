/** The limit on an account's devices. It has no imports, because the account page needs it as well as the stores. */

/** Registering a device beyond this limit is rejected. */
export const DEVICES_MAX = 500;
