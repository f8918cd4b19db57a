/** The prefix of every HKDF `info` string in the onepw protocol. Shared with the browser client. */
export declare const ONEPW_NAMESPACE = "identity.mozilla.com/picl/v1/";
