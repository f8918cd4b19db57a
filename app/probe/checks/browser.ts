/** Checks of what a browser loads before it can sign in. A rollback also runs them on the previous release. */

interface BrowserTarget {
  readonly accountsUrl: string;
  readonly tokensUrl: string;
  readonly fetch: typeof globalThis.fetch;
}

interface Resource {
  readonly url: string;
  readonly type: string;
  /** The value of the element's `integrity` attribute. */
  readonly integrity?: string | undefined;
}

type Attributes = Readonly<Record<string, string | undefined>>;

/** Firefox on a desktop opens the first, and mobile apps open the second. */
const SIGN_IN_PATHS = ['/', '/authorization'];

/** Compares the advertised URLs with those to which the other checks send their requests. */
export async function checkDiscovery({ accountsUrl, tokensUrl, fetch }: BrowserTarget): Promise<void> {
  const documents = {
    '/.well-known/fxa-client-configuration': {
      auth_server_base_url: accountsUrl,
      oauth_server_base_url: accountsUrl,
      profile_server_base_url: `${accountsUrl}/profile`,
      sync_tokenserver_base_url: tokensUrl,
    },
    '/.well-known/openid-configuration': {
      issuer: accountsUrl,
      authorization_endpoint: `${accountsUrl}/authorization`,
      userinfo_endpoint: `${accountsUrl}/profile/v1/profile`,
    },
  };
  for (const [path, urls] of Object.entries(documents)) {
    const document = Object(JSON.parse(await load(fetch, { url: accountsUrl + path, type: 'application/json' })));
    for (const [field, url] of Object.entries(urls)) {
      if (document[field] !== url)
        throw new Error(
          `GET ${path} returned 200, but ${field} is ${JSON.stringify(document[field])}, expected ${url}`,
        );
    }
  }
}

/** Loads the sign-in page and the files that it names. It does not run the script. */
export async function checkSignInPage({ accountsUrl, fetch }: BrowserTarget): Promise<void> {
  const files = new Map<string, Resource>();
  for (const path of SIGN_IN_PATHS) {
    const html = await load(fetch, { url: accountsUrl + path, type: 'text/html' });
    for (const file of filesOf(html, accountsUrl, path)) files.set(JSON.stringify(file), file);
  }
  for (const file of files.values()) await load(fetch, file);
}

/** Loads the page that a link opens. Errors omit the query, which holds the link's secrets. */
export async function checkLinkPage({ accountsUrl, fetch }: BrowserTarget, link: string, page: string): Promise<void> {
  const { origin, pathname } = new URL(link);
  if (origin !== new URL(accountsUrl).origin) throw new Error(`the link leads to ${origin}, expected ${accountsUrl}`);
  const [body = {}] = elementsOf(await load(fetch, { url: link, type: 'text/html' }), 'body');
  if (body['data-page'] !== page)
    throw new Error(`GET ${pathname} returned 200, but the page is "${body['data-page']}", expected "${page}"`);
}

/** @throws Error unless this is a sign-in page for `accountsUrl`, with a script and a style sheet from that origin. */
function filesOf(html: string, accountsUrl: string, path: string): readonly Resource[] {
  const invalid = (problem: string) => new Error(`GET ${path} returned 200, but the page ${problem}`);
  const [body = {}] = elementsOf(html, 'body');
  const scripts = elementsOf(html, 'script').filter(({ src }) => src !== undefined);
  const styles = elementsOf(html, 'link').filter(({ rel }) => rel === 'stylesheet');
  if (!elementsOf(html, 'form').some(({ id }) => id === 'sign-in')) throw invalid('has no sign-in form');
  if (body['data-url'] !== accountsUrl) throw invalid(`signs in at ${body['data-url']}, expected ${accountsUrl}`);
  if (scripts.length === 0) throw invalid('names no script');
  if (styles.length === 0) throw invalid('names no style sheet');
  const resolve = (reference = '') => {
    const url = new URL(reference, accountsUrl + path);
    if (url.origin !== new URL(accountsUrl).origin) throw invalid(`names ${url}, which is on another origin`);
    return url.href;
  };
  const files: Resource[] = [
    ...scripts.map(({ src, integrity }) => ({ url: resolve(src), type: 'text/javascript', integrity })),
    ...styles.map(({ href, integrity }) => ({ url: resolve(href), type: 'text/css', integrity })),
  ];
  // Where a release has a list of common passwords, users cannot choose a password without it.
  if (body['data-passwords'] !== undefined) files.push({ url: resolve(body['data-passwords']), type: 'text/plain' });
  return files;
}

/** Reads start tags as the webhead writes them, in lowercase and with double quotes. */
function elementsOf(html: string, tagName: string): readonly Attributes[] {
  return [...html.matchAll(new RegExp(`<${tagName}\\b[^>]*>`, 'g'))].map(([tag]) =>
    Object.fromEntries([...tag.matchAll(/([\w-]+)="([^"]*)"/g)].map(([, name, value]) => [name, value])),
  );
}

/** A browser refuses a module script or a style sheet that has another content type or hash. */
async function load(fetch: BrowserTarget['fetch'], { url, type, integrity = '' }: Resource): Promise<string> {
  const response = await fetch(url, { headers: { accept: type }, integrity });
  const subject = `GET ${new URL(url).pathname} returned ${response.status}`;
  const actualType = response.headers.get('content-type')?.split(';')[0];
  if (actualType !== type) throw new Error(`${subject} with content type ${actualType}, expected ${type}`);
  const text = await response.text();
  if (text.trim() === '') throw new Error(`${subject} with an empty body`);
  return text;
}
