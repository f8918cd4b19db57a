/** A stand-in on loopback for the part of GitHub's REST API that comments on pull request 7 of `owner/repo`. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

export const TOKEN = 'token-of-the-run';
export const BOT = { login: 'github-actions[bot]' };
const COMMENT_LENGTH_MAX = 65_536;
const PAGE_SIZE_MAX = 100;

interface Comment {
  readonly id: number;
  /** Null for a deleted account. */
  readonly user: { readonly login: string } | null;
  body: string;
}

interface Reply {
  readonly status: number;
  readonly body: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Replaces the response to the next request with this method. Status 0 drops the connection. */
export interface Fault extends Reply {
  readonly method: string;
  /** Whether the request takes effect nevertheless. */
  readonly isApplied?: boolean;
}

export async function startGitHubApi(headSha: string) {
  const state = { headSha, comments: [] as Comment[], faults: [] as Fault[], requests: [] as string[] };
  const add = (user: Comment['user'], body: string) =>
    state.comments.push({ id: state.comments.length + 1, user, body });

  function list({ searchParams }: URL): Reply {
    const size = Math.min(Number(searchParams.get('per_page') ?? 30), PAGE_SIZE_MAX);
    const page = Number(searchParams.get('page') ?? 1);
    const link = (to: number, rel: string) => `<${url}/repositories/1/issues/7/comments?page=${to}>; rel="${rel}"`;
    const links = page > 1 ? [link(page - 1, 'prev')] : [];
    if (page * size < state.comments.length) links.push(link(page + 1, 'next'));
    const headers: Record<string, string> = links.length === 0 ? {} : { link: links.join(', ') };
    return { status: 200, body: state.comments.slice((page - 1) * size, page * size), headers };
  }

  function handle(method: string, target: URL, { body = '' }): Reply {
    const route = `${method} ${target.pathname.replace('/repos/owner/repo/', '')}`;
    if (route === 'GET pulls/7') return { status: 200, body: { head: { sha: state.headSha } } };
    if (route === 'GET issues/7/comments') return list(target);
    if (body.length > COMMENT_LENGTH_MAX) return { status: 422, body: { message: 'Body is too long' } };
    if (route === 'POST issues/7/comments') return { status: 201, body: { id: add(BOT, body) } };
    // As on GitHub, write permission is enough to edit anyone's comment.
    const comment = state.comments.find(({ id }) => route === `PATCH issues/comments/${id}`);
    if (comment === undefined) return { status: 404, body: { message: 'Not Found' } };
    comment.body = body;
    return { status: 200, body: comment };
  }

  const server = createServer(async (request, response) => {
    const { method = '', headers } = request;
    const sent = JSON.parse((await text(request)) || '{}');
    state.requests.push(method);
    if (headers.authorization !== `Bearer ${TOKEN}`) return void response.writeHead(401).end('Bad credentials');
    const apply = () => handle(method, new URL(request.url ?? '', url), sent);
    const fault = state.faults[0]?.method === method ? state.faults.shift() : undefined;
    if (fault?.isApplied) apply();
    const reply = fault ?? apply();
    if (reply.status === 0) response.destroy();
    else response.writeHead(reply.status, reply.headers).end(JSON.stringify(reply.body));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url: string = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return Object.assign(state, { url, add, stop: () => server.close().closeAllConnections() });
}
