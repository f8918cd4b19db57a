/** The entry point of the client library: what `import ... from 'picl-idp'` provides. */

export * from './browserid.ts';
export * from './client.ts';
export * from './errors.ts';
export * from './onepw.ts';
export * from './scoped-keys.ts';
