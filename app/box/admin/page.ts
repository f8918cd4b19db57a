/** Renders the admin page. It holds no data: its script fetches that after the sign-in. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { sha256 } from '../../platform/crypto/hmac.ts';
import { pathPrefixOf } from '../../platform/http/path-prefix.ts';
import { escapeHtml } from '../../platform/text/escape-html.ts';
import { showPasswordButton } from '../../services/webhead/pages/fields.ts';
import { documentHtml } from '../../services/webhead/pages/html.ts';
import { adminUrlOf } from './token-file.ts';

export interface AdminPage {
  readonly html: string;
  /** The Content Security Policy. */
  readonly policy: string;
}

interface PageOptions {
  /** The release's built pages. */
  readonly pagesFolder: string;
  readonly publicUrl: string;
  readonly hasLocalAccounts: boolean;
}

const SIGN_IN = `<section id="setup" hidden>
<h1 tabindex="-1">Set up the admin page</h1>
<p>This link shows the admin token once. Have your password manager ready.</p>
<p class="buttons"><button type="button" id="reveal">Show the token</button></p>
</section>
<section id="signing-in" hidden>
<h1 tabindex="-1">Admin sign-in</h1>
<div id="revealed" hidden>
<p class="warning">Save this token in your password manager now, and then sign in with it. It is not shown again.</p>
<p id="token" class="secret" translate="no"></p>
<p><button type="button" id="copy-token" class="second">Copy the token</button></p>
</div>
<form id="sign-in">
<input name="username" autocomplete="username" value="picl-idp admin" hidden>
<label>Admin token<input name="token" type="password" autocomplete="current-password" spellcheck="false" required></label>
${showPasswordButton({ showPassword: 'Show token', hidePassword: 'Hide token' }, ['token'])}
<button type="submit">Sign in</button>
</form>
<p class="other">Until the first sign-in, each start of the server prints a link to a new token. If the token is lost, run <code>picl-idp admin reset-token</code>.</p>
</section>`;

const SERVER = `<div><dt>Version</dt><dd id="version"></dd></div>
<div><dt>Disk</dt><dd id="disk"></dd></div>
<div id="replaced" hidden><dt>Left by restores</dt><dd><p id="replaced-summary"></p><details><summary>All folders</summary><ul id="replaced-folders"></ul></details></dd></div>
<div><dt>Capacity</dt><dd id="capacity"></dd></div>`;

const PASSWORD_HISTORY = '<div><dt>Password history</dt><dd id="password-history"></dd></div>';

const STATUS = `<div><dt>Health</dt><dd id="health"></dd></div>
<div><dt>Backups</dt><dd><div id="backups"></div><details id="backup-list" hidden><summary>All backups</summary><ul id="backup-files"></ul></details><div id="retention"></div><p class="buttons"><button type="button" id="back-up" class="second" aria-describedby="retention" hidden>Back up now</button><button type="button" id="dismiss" class="second" hidden>Dismiss the notice</button></p></dd></div>`;

const MAIL = `<div><dt>Email</dt><dd><p id="mail"></p><details id="mail-test" hidden><summary>Send a test email</summary>
<form id="test-email" class="row">
<label>Recipient<input name="email" inputmode="email" autocomplete="off" autocapitalize="none" spellcheck="false" required></label>
<button type="submit" class="second">Send</button>
</form></details></dd></div>`;

/** The input avoids `type="email"`, with which some browsers reject or convert non-ASCII addresses. */
const INVITATION = `<h2>Invite a user</h2>
<form id="invite" class="row">
<label>Email address<input name="email" inputmode="email" autocomplete="off" autocapitalize="none" spellcheck="false" required></label>
<button type="submit">Invite</button>
</form>`;

const REJECTED_USERS = `<h2 id="rejected-title" tabindex="-1">Rejected users</h2>
<p class="hint">Anyone with an account can appear here, and can choose their user agent. Allow only a uid that you have checked: the user finds theirs as <code>uid</code> in <code>signedInUser.json</code>, in the profile folder that <code>about:support</code> opens. On a phone, have them choose <em>Sync now</em> while you refresh, and compare the time and the IP address.</p>
<ul id="rejected"></ul>`;

const ALLOW_FORM = `<h2>Allow a known uid</h2>
<form id="allow" class="row">
<label>Uid to allow<input name="uid" autocomplete="off" autocapitalize="none" spellcheck="false" required></label>
<button type="submit">Allow</button>
</form>`;

const DIALOG = `<dialog id="dialog" aria-labelledby="dialog-title">
<h2 id="dialog-title" tabindex="-1" translate="no"></h2>
<form id="dialog-content"></form>
<p class="buttons"><button type="button" id="close" class="second">Close</button></p>
</dialog>`;

/** The script and the style sheet are inline, so the policy can admit exactly these two. */
export async function renderAdminPage({ pagesFolder, publicUrl, hasLocalAccounts }: PageOptions): Promise<AdminPage> {
  const script = await readFile(join(pagesFolder, 'admin.js'), 'utf8');
  const style = await readFile(join(pagesFolder, 'admin.css'), 'utf8');
  const url = adminUrlOf(publicUrl);
  const html = documentHtml({
    language: 'en',
    title: 'Admin',
    publicUrl,
    head: `<link rel="icon" href="data:,">\n<style>${style}</style>\n<script type="module">${script}</script>`,
    bodyAttributes: ` data-api="${escapeHtml(pathPrefixOf(url))}/api" data-local-accounts="${hasLocalAccounts}"`,
    main: `<noscript><p class="warning">This page needs JavaScript.</p></noscript>
<section id="insecure" hidden>
<h1 tabindex="-1">This connection is not encrypted</h1>
<p>Others could read the admin token. Open <a href="${escapeHtml(url)}">${escapeHtml(url)}</a> instead.</p>
</section>
${SIGN_IN}
${signedInHtml(hasLocalAccounts)}
${DIALOG}
<p id="status" role="status" aria-live="polite" tabindex="-1"></p>`,
  });
  const policy = `default-src 'none'; script-src ${hashSource(script)}; style-src ${hashSource(style)}; connect-src 'self'; img-src data:; form-action 'none'; base-uri 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'`;
  return { html, policy };
}

function signedInHtml(hasLocalAccounts: boolean): string {
  return `<section id="signed-in" hidden>
<h1 tabindex="-1">Admin</h1>
<p class="buttons"><button type="button" id="refresh" class="second">Refresh</button><button type="button" id="sign-out" class="second">Sign out</button></p>
<h2>Status</h2>
<dl>
${STATUS}
</dl>
${hasLocalAccounts ? INVITATION : `${REJECTED_USERS}\n${ALLOW_FORM}`}
<h2 id="users-title" tabindex="-1">Users</h2>
<form id="search" class="row" role="search">
<label>${hasLocalAccounts ? 'Address or uid' : 'Note or uid'}<input name="search" type="search" maxlength="255" autocomplete="off" autocapitalize="none" spellcheck="false"></label>
<button type="submit" class="second">Search</button>
</form>
<div id="users-warning"></div>
<ul id="users"></ul>
<p class="buttons"><button type="button" id="previous" class="second" hidden>Previous page</button><button type="button" id="next" class="second" hidden>Next page</button></p>
<h2>Server</h2>
<dl>
${SERVER}
${hasLocalAccounts ? PASSWORD_HISTORY + MAIL : ''}
</dl>
</section>`;
}

function hashSource(content: string): string {
  return `'sha256-${sha256(content).toString('base64')}'`;
}
