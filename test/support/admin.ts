/** An operator who calls the admin page's API on a real box. */

import type { TestBox } from '../../tools/rigs/box.ts';

type Server = Pick<TestBox, 'accountsUrl'>;

/** Returns the URL on the start's `admin` line, which is the setup link until the first sign-in. */
export function printedAdminUrl(box: TestBox): string {
  return /^admin (\S+)/m.exec(box.printed())?.[1] ?? '';
}

/** Sends a POST request if there is a body. */
export async function callAdmin(box: Server, path: string, { session = '', body = undefined as unknown } = {}) {
  const response = await fetch(`${box.accountsUrl}/admin/api/${path}`, {
    method: body === undefined ? 'GET' : 'POST',
    headers: { authorization: `Bearer ${session}`, 'content-type': 'application/json' },
    body: body === undefined ? null : JSON.stringify(body),
  });
  return { status: response.status, body: await response.json() };
}

export async function revealToken(box: Server, link = printedAdminUrl(box as TestBox)): Promise<string> {
  const { status, body } = await callAdmin(box, 'token', { body: { code: link.split('#code=')[1] } });
  if (status !== 200) throw new Error(body.message);
  return body.token;
}

export async function signInAsAdmin(box: Server, token: string) {
  const signedIn = await callAdmin(box, 'sign-in', { body: { token } });
  if (signedIn.status !== 200) throw new Error(signedIn.body.message);
  const session: string = signedIn.body.session;
  return { session, call: (path: string, body?: unknown) => callAdmin(box, path, { session, body }) };
}
