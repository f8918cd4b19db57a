/** Renders the sections of the computer's and the phone's pairing page. The script shows one section at a time. */

import { phoneSetupHtml } from './connect.ts';
import { codeField, emailField, passwordField, secondaryButton } from './fields.ts';
import { pairingTexts } from './pairing-texts.ts';
import type { PageLanguage, PageTexts } from './texts.ts';

interface ComputerPageOptions {
  readonly language: PageLanguage;
  readonly publicUrl: string;
  /** The base path of the pages. */
  readonly base: string;
}

export function computerSections(texts: PageTexts, { language, publicUrl, base }: ComputerPageOptions): string {
  const pairing = pairingTexts(language);
  const cancel = (id: string) =>
    `<p class="other"><button type="button" id="${id}" class="link">${texts.cancel}</button></p>`;
  const timeLeft = `<p class="hint countdown">${pairing.timeLeft} <strong role="timer"></strong></p>`;
  return `<section id="pair-setup" hidden>
<h1 tabindex="-1">${pairing.title}</h1>
<p id="scanned-in-tab" class="warning" hidden>${pairing.scannedInTab}</p>
<h2>${pairing.setupTitle}</h2>
<p>${pairing.setupIntro}</p>
${phoneSetupHtml(language, publicUrl)}
<div id="pair-sign-in"><h2>${pairing.signInTitle}</h2>
<form id="pair-password">${emailField(texts)}
${passwordField(texts)}
<button type="submit">${pairing.showCode}</button></form></div>
<p class="other"><a href="${base}/connect">${pairing.otherWays}</a></p>
</section>
<section id="pair-second-step" hidden>
<h1>${texts.totp}</h1>
<form id="pair-code">${codeField(texts)}<button type="submit">${pairing.showCode}</button></form>
${cancel('cancel-code')}
</section>
<section id="pair-scan" hidden>
<h1 tabindex="-1">${pairing.scanTitle}</h1>
<p>${pairing.scanIntro}</p>
<img id="qr-code" alt="${pairing.qrCode}">
${timeLeft}
<p class="warning">${pairing.scanWarning}</p>
${cancel('cancel-scan')}
</section>
<section id="pair-approve" hidden>
<h1>${pairing.approveTitle}</h1>
<div id="approve-notes"><p>${pairing.approveIntro}</p>
<dl class="facts"><dt>${pairing.account}</dt><dd id="approve-account" translate="no"></dd>
<dt>${pairing.phone}</dt><dd id="phone"></dd>
<dt>${pairing.network}</dt><dd id="phone-network"></dd>
<dt>${pairing.access}</dt><dd>${pairing.accessDetails}</dd></dl>
<p class="warning">${pairing.approveWarning}</p></div>
<form id="approve"><label>${pairing.number}<input name="number" inputmode="numeric" autocomplete="off" required maxlength="32" aria-describedby="approve-notes"></label>
<button type="submit">${pairing.approve}</button></form>
${timeLeft}
${cancel('cancel-approval')}
</section>
<section id="pair-waiting" hidden>
<h1 tabindex="-1">${pairing.waiting}</h1>
${cancel('cancel-waiting')}
</section>
<section id="pair-ended" hidden>
<h1 tabindex="-1" aria-describedby="pair-outcome">${pairing.title}</h1>
<p id="pair-outcome"></p>
<p class="buttons">${secondaryButton('pair-again', pairing.again)}</p>
<p><a href="${base}/">${texts.accountTitle}</a></p>
</section>`;
}

export function phoneSections(texts: PageTexts, language: PageLanguage): string {
  const pairing = pairingTexts(language);
  return `<section id="phone-status" hidden>
<h1 tabindex="-1">${pairing.title}</h1>
<div id="retry" hidden><p class="buttons">${secondaryButton('reload', pairing.retry)}</p></div>
</section>
<section id="phone-confirm" hidden>
<h1 tabindex="-1">${pairing.confirmTitle}</h1>
<p id="pair-account" class="secret" translate="no"></p>
<p id="lookalike" class="warning" hidden>${pairing.lookalike}</p>
<p class="warning">${pairing.confirmWarning}</p>
<p class="buttons stacked"><button type="button" id="confirm-account">${pairing.confirm}</button>${secondaryButton('reject-account', texts.cancel)}</p>
</section>
<section id="phone-number" hidden>
<h1 tabindex="-1">${pairing.numberTitle}</h1>
<p id="pair-number" class="secret"></p>
<p class="buttons stacked">${secondaryButton('cancel-number', texts.cancel)}</p>
</section>`;
}
