/** Checks the Node version before any tool loads. An older Node would fail with an unhelpful syntax error. */

const NODE_MAJOR = 26;

if (Number(process.versions.node.split('.')[0]) < NODE_MAJOR) {
  process.stderr.write(
    `Node ${process.versions.node} is too old: ${NODE_MAJOR} or later is needed. On Linux, npm ci installs it.\n`,
  );
  process.exit(1);
}
