/** The part of the connect page that offers Firefox's preferences as files, and says where each one goes. */

import { basename } from 'node:path/posix';
import {
  autoConfigFiles,
  type PreferenceFile,
  type Preferences,
  userJsFile,
} from '../../../platform/firefox/firefox-preferences.ts';
import { escapeHtml } from '../../../platform/text/escape-html.ts';
import type { PageLanguage } from './texts.ts';

/** The usual folders, by operating system or package format. */
type Folders = Readonly<Record<string, readonly string[]>>;

const PROFILE_FOLDERS: Folders = {
  Linux: ['~/.config/mozilla/firefox', '~/.mozilla/firefox'],
  macOS: ['~/Library/Application Support/Firefox/Profiles'],
  Windows: ['%APPDATA%\\Mozilla\\Firefox\\Profiles'],
};

/** Snap and Flatpak are read-only, so Firefox also looks in a system configuration folder there. */
const INSTALLATION_FOLDERS: Folders = {
  Linux: ['/usr/lib/firefox', '/usr/lib/firefox-esr', '/usr/lib64/firefox'],
  'Linux, Snap (Ubuntu)': ['/etc/firefox'],
  'Linux, Flatpak': ['/var/lib/flatpak/extension/org.mozilla.firefox.systemconfig/x86_64/stable'],
  macOS: ['/Applications/Firefox.app/Contents/Resources'],
  Windows: ['C:\\Program Files\\Mozilla Firefox'],
};

const ENGLISH = {
  intro:
    'Instead of editing <code>about:config</code>, you can install one of these before you restart Firefox. LibreWolf still needs <code>identity.fxaccounts.enabled</code>.',
  download: 'Download',
  saveAs: 'Save as',
  or: 'or',
  userJs: {
    title: 'user.js, for one profile',
    warning: 'If the profile already has a <code>user.js</code>, do not overwrite it. Add the text below to its end.',
    place:
      'The file goes in your profile’s folder, which <code>about:support</code> shows and opens. That folder is usually inside:',
    note: 'To undo this, delete the file, and reset its preferences in <code>about:config</code>.',
  },
  autoConfig: {
    title: 'AutoConfig, for all profiles',
    warning:
      'This affects everyone who uses Firefox on this computer, even profiles that are signed in. Do not overwrite existing files. If the folder already has a <code>.cfg</code> file, as in LibreWolf or on a managed computer, only add the <code>defaultPref</code> lines to its end.',
    place:
      'Firefox runs these files as code, so read them first. Both go in Firefox’s folder, which needs administrator permissions. Create any missing folders.',
    note: 'A value that was set in <code>about:config</code> or <code>user.js</code> takes precedence, so remove it. To undo this, delete both files.',
  },
};

type FileTexts = typeof ENGLISH;

const BRAZILIAN_PORTUGUESE: FileTexts = {
  intro:
    'Em vez de editar o <code>about:config</code>, você pode instalar uma destas opções antes de reiniciar o Firefox. O LibreWolf ainda precisa de <code>identity.fxaccounts.enabled</code>.',
  download: 'Baixar',
  saveAs: 'Salve como',
  or: 'ou',
  userJs: {
    title: 'user.js, para um perfil',
    warning: 'Se o perfil já tiver um <code>user.js</code>, não o substitua. Acrescente o texto abaixo ao final dele.',
    place:
      'O arquivo vai na pasta do seu perfil, que o <code>about:support</code> mostra e abre. Essa pasta costuma ficar dentro de:',
    note: 'Para desfazer, exclua o arquivo e redefina as preferências dele no <code>about:config</code>.',
  },
  autoConfig: {
    title: 'AutoConfig, para todos os perfis',
    warning:
      'Isto afeta todos que usam o Firefox neste computador, até os perfis já conectados. Não substitua arquivos existentes. Se a pasta já tiver um arquivo <code>.cfg</code>, como no LibreWolf ou em um computador gerenciado, apenas acrescente as linhas <code>defaultPref</code> ao final dele.',
    place:
      'O Firefox executa estes arquivos como código, então leia-os antes. Os dois vão na pasta do Firefox, o que exige permissões de administrador. Crie as pastas que faltarem.',
    note: 'Um valor definido no <code>about:config</code> ou no <code>user.js</code> tem prioridade, então remova-o. Para desfazer, exclua os dois arquivos.',
  },
};

interface Method {
  readonly name: 'userJs' | 'autoConfig';
  readonly folders: Folders;
  readonly files: readonly PreferenceFile[];
}

export function preferenceFilesHtml(language: PageLanguage, preferences: Preferences): string {
  const texts = language === 'pt-BR' ? BRAZILIAN_PORTUGUESE : ENGLISH;
  return `<p>${texts.intro}</p>
${methodHtml({ name: 'userJs', folders: PROFILE_FOLDERS, files: [userJsFile(preferences)] }, texts)}
${methodHtml({ name: 'autoConfig', folders: INSTALLATION_FOLDERS, files: autoConfigFiles(preferences) }, texts)}`;
}

function methodHtml({ name, folders, files }: Method, texts: FileTexts): string {
  const { title, warning, place, note } = texts[name];
  const folderLines = Object.entries(folders).map(
    ([system, paths]) => `<p class="aside"><strong>${system}:</strong> ${paths.map(code).join(` ${texts.or} `)}</p>`,
  );
  return `<details><summary>${title}</summary>
<p class="warning">${warning}</p>
<p>${place}</p>
${folderLines.join('\n')}
${files.map((file) => fileHtml(file, texts)).join('\n')}
<p class="hint">${note}</p></details>`;
}

/** The link is a data URL, so it needs no route, and saves exactly the text that the page shows. */
function fileHtml({ path, text }: PreferenceFile, texts: FileTexts): string {
  const name = basename(path);
  // With a text type, browsers may append `.txt` to the name.
  const url = `data:application/octet-stream;base64,${Buffer.from(text).toString('base64')}`;
  const destination = name === path ? '' : `<br>${texts.saveAs} ${code(path)}`;
  return `<p><a download="${name}" href="${url}">${texts.download} ${name}</a>${destination}</p>
<pre class="secret" tabindex="0">${code(text)}</pre>`;
}

/** Renders text that users copy or type exactly. */
export function code(text: string): string {
  return `<code translate="no">${escapeHtml(text)}</code>`;
}
