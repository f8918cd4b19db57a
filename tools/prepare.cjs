/** The `prepare` script, which npm runs when it packs the package or installs it from git. */

// The client library works on any Node, so its installation must not fail here.
if (Number(process.versions.node.split('.')[0]) < 24) console.error('picl-idp/cdk is not built: that needs Node 24');
else require('./build-library.ts');
