/** The placeholder for clients that require a token server URL when no token server is configured. */

/** A path under the accounts service's public URL that responds with 404. */
export const NO_TOKEN_SERVER_PATH = '/no-token-server';
