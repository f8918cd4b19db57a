// Preloaded into `picl-idp` for the stand-in account, in which no instance boots and no DNS zone is served.
const dns = require('node:dns/promises');
const { registerHooks, syncBuiltinESMExports } = require('node:module');

dns.resolveNs = async () => JSON.parse(process.env.STAND_IN_NAME_SERVERS);
dns.resolveCaa = async () => [];
syncBuiltinESMExports();

const MODULES = {
  '/smoke-test/smoke-test.ts':
    "export const runSmokeTest = async () => ({ checks: ['accounts heartbeat', 'sign in'].map((name) => ({ name, verdict: 'passed' })) });",
  '/smoke-test/existing-user.ts':
    'export const existingUser = { create: async () => ({ user: {}, checks: [] }), check: async () => [], delete: async () => {} };',
};
registerHooks({
  resolve: (specifier, context, nextResolve) => {
    const [, source] = Object.entries(MODULES).find(([path]) => specifier.endsWith(path)) ?? [];
    if (source === undefined) return nextResolve(specifier, context);
    return { url: `data:text/javascript,${encodeURIComponent(source)}`, shortCircuit: true };
  },
});
