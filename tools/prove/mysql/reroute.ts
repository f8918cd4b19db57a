/**
 * Preloaded into a service to send its connections to one port through a proxy: `REROUTE=PORT:PROXY_PORT`. The proxy
 * cannot be in the URL, because callers in both regions must sign the same host and port.
 */

import net from 'node:net';

const [port, proxyPort] = (process.env['REROUTE'] ?? '').split(':');
const { connect } = net;

net.connect = ((options: net.TcpNetConnectOpts, ...rest: []) =>
  connect(
    String(options.port) === port ? { ...options, port: Number(proxyPort) } : options,
    ...rest,
  )) as typeof connect;
