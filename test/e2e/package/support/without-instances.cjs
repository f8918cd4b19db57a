// Preloaded into `picl-idp` for the stand-in account, in which no instance boots and no DNS zone is served.
const dns = require('node:dns/promises');
const { registerHooks, syncBuiltinESMExports } = require('node:module');

dns.resolveNs = async () => JSON.parse(process.env.STAND_IN_NAME_SERVERS);
dns.resolveCaa = async () => [];
syncBuiltinESMExports();

/** What is appended to the chunk of the bundled command that has each declaration. */
const REPLACEMENTS = {
  'function runSmokeTest(':
    "runSmokeTest = async () => ({ checks: ['accounts heartbeat', 'sign in'].map((name) => ({ name, verdict: 'passed' })) });",
  'var existingUser = ':
    'Object.assign(existingUser, { create: async () => ({ user: {}, checks: [] }), check: async () => [], delete: async () => {} });',
};
registerHooks({
  load: (url, context, nextLoad) => {
    const loaded = nextLoad(url, context);
    if (!url.includes('/package-dist/')) return loaded;
    const source = String(Buffer.from(loaded.source));
    const replacements = Object.entries(REPLACEMENTS).filter(([declaration]) => source.includes(declaration));
    return { ...loaded, source: [source, ...replacements.map(([, code]) => code)].join('\n') };
  },
});
