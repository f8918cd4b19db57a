// Usage: `ask-by-name.cjs URL PEM`. Fetches the URL as a service on an instance would, using the VPC resolver and
// trusting only the given CA.
const { readFileSync } = require('node:fs');
const { Resolver } = require('node:dns');
const { get } = require('node:https');

const [, , url, ca] = process.argv;
const resolver = new Resolver();
resolver.setServers(['169.254.169.253']);
const lookup = (name, { all }, found) =>
  resolver.resolve4(name, (error, [address] = []) =>
    all ? found(error, [{ address, family: 4 }]) : found(error, address, 4),
  );
get(url, { lookup, ca: readFileSync(ca), timeout: 5000 }, (response) => response.pipe(process.stdout))
  .on('timeout', () => process.exit(1))
  .on('error', ({ code }) => console.log(code));
