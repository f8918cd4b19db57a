/** The entry point of the client library: what `import ... from 'picl-idp'` provides. */
export * from './browserid.js';
export * from './client.js';
export * from './errors.js';
export * from './onepw.js';
export * from './scoped-keys.js';
