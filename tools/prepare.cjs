/** The `prepare` script, which npm runs when it packs the package or installs it from git. */

// The client library works on any Node and platform, so its installation must not fail here.
const canBuild = Number(process.versions.node.split('.')[0]) >= 26 && process.platform !== 'win32';
if (!canBuild) console.error('picl-idp/cdk is not built: that needs Node 26 on Linux or macOS');
else require('./build-library.ts');
