/**
 * The prefix of every HKDF `info` string in onepw, the Firefox Accounts password protocol. Shared with the browser
 * client.
 */
export const ONEPW_NAMESPACE = 'identity.mozilla.com/picl/v1/';
