/** Extracts the application and operating system names from a User-Agent header. */

interface ParsedUserAgent {
  readonly program: string | undefined;
  readonly system: string | undefined;
}

/** Order matters, because most browsers include other browsers' names for compatibility. */
const APPLICATION_PATTERNS = [
  [/\bThunderbird\//, 'Thunderbird'],
  [/\b(?:Firefox|FxiOS)\/|^Firefox-(?:Android|iOS)-/, 'Firefox'],
  [/\bEdg(?:e|A|iOS)?\//, 'Edge'],
  [/\b(?:OPR|OPT)\//, 'Opera'],
  [/\bSamsungBrowser\//, 'Samsung Internet'],
  [/\bVivaldi\//, 'Vivaldi'],
  [/\bChromium\//, 'Chromium'],
  [/(?:Chrome|\bCriOS)\//, 'Chrome'],
  [/\bSafari\//, 'Safari'],
] as const;

/** Order matters: Android headers also contain "Linux", and iPhone headers also contain "Mac". */
const OS_PATTERNS = [
  [/\bAndroid\b/, 'Android'],
  [/\b(?:iPhone|iPad|iPod|iOS)\b/, 'iOS'],
  [/\bWindows\b/, 'Windows'],
  [/\bMac(?:intosh| OS X)\b/, 'macOS'],
  [/\bCrOS\b/, 'ChromeOS'],
  [/\bLinux\b|\bX11\b/, 'Linux'],
] as const;

/** Non-browser clients start the header with their product name. */
const PRODUCT_NAME = /^(?!Mozilla\/)([A-Za-z][\w.-]{0,39})(?:\/|$)/;

export function parseUserAgent(userAgent: string): ParsedUserAgent {
  const firstMatch = (patterns: readonly (readonly [RegExp, string])[]) =>
    patterns.find(([pattern]) => pattern.test(userAgent))?.[1];
  return {
    program: firstMatch(APPLICATION_PATTERNS) ?? PRODUCT_NAME.exec(userAgent)?.[1],
    system: firstMatch(OS_PATTERNS),
  };
}
