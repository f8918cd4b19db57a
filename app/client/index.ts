/** The entry point of the client library: what `import ... from 'picl-idp'` provides. */

export * from '../domain/accounts/base32.ts';
export * from '../domain/accounts/onepw-namespace.ts';
export * from '../domain/accounts/service-errors.ts';
export * from '../domain/oauth/scopes.ts';
export * from '../platform/hawk/normalized.ts';
export * from './browserid.ts';
export * from './client.ts';
export * from './errors.ts';
export * from './oauth.ts';
export * from './onepw.ts';
export * from './pairing.ts';
export * from './scoped-keys.ts';
export * from './security.ts';
export * from './transport.ts';
