/** Localized text of the pairing pages. The script's messages are in `browser/pairing/messages.ts`. */

import type { PageLanguage } from './texts.ts';

const ENGLISH = {
  title: 'Pair a phone',
  link: 'Pair a phone by QR code',
  offer: 'Open the pairing page on a computer',
  lastStep:
    'In Settings, choose to sign in. Use your email, or scan the code from the pairing page to avoid typing your password on the phone.',
  scannedInTab:
    'A camera app cannot pair. Set the server as shown below. Then, in the settings of Firefox, choose to sign in, and scan the code there.',
  setupTitle: '1. Set the server on the phone',
  setupIntro: 'Firefox accepts the QR code only if it knows this server. Choose your phone to see the steps:',
  signInTitle: '2. Sign in on this computer',
  showCode: 'Show the QR code',
  otherWays: 'Connect a computer, or sign in on the phone instead',
  scanTitle: 'Scan this code',
  scanIntro:
    'On the phone, open the settings of Firefox, choose to sign in, and scan the code there. It works for one phone.',
  qrCode: 'QR code for pairing',
  scanWarning:
    'This code gives access to all your synced data, including passwords. Never send it or show it to anyone, not even to a support service.',
  /** Followed by minutes and seconds. */
  timeLeft: 'Time left:',
  approveTitle: 'Enter the number',
  approveIntro: 'A phone has scanned the code, and asks to join your account.',
  account: 'Account',
  phone: 'Phone',
  network: 'Network',
  access: 'It will get',
  accessDetails: 'All your synced data, including saved passwords. It stays signed in until you sign it out.',
  approveWarning:
    'Enter only a number that you see on your own phone. If your phone shows none, or someone tells you the number, cancel.',
  number: 'Number on the phone',
  approve: 'Connect this phone',
  waiting: 'Waiting for the phone to sign in…',
  again: 'Start a new pairing',
  retry: 'Try again',
  confirmTitle: 'Is this your account?',
  confirmWarning:
    'This phone will upload its passwords, bookmarks and history to that account. Continue only if it is yours, and you created the QR code yourself.',
  lookalike: 'This address has letters other than A to Z. Such letters can imitate another address.',
  confirm: 'Yes, this is my account',
  numberTitle: 'Enter this number on the computer',
};

export type PairingTexts = typeof ENGLISH;

const BRAZILIAN_PORTUGUESE: PairingTexts = {
  title: 'Parear um celular',
  link: 'Parear um celular por código QR',
  offer: 'Abrir a página de pareamento em um computador',
  lastStep:
    'Em Configurações, escolha entrar. Use seu e-mail, ou leia o código da página de pareamento para não digitar a senha no celular.',
  scannedInTab:
    'O aplicativo da câmera não faz o pareamento. Defina o servidor como mostrado abaixo. Depois, nas configurações do Firefox, escolha entrar e leia o código por lá.',
  setupTitle: '1. Defina o servidor no celular',
  setupIntro: 'O Firefox só aceita o código QR se conhecer este servidor. Escolha seu celular para ver os passos:',
  signInTitle: '2. Entre neste computador',
  showCode: 'Mostrar o código QR',
  otherWays: 'Conectar um computador, ou entrar direto no celular',
  scanTitle: 'Leia este código',
  scanIntro:
    'No celular, abra as configurações do Firefox, escolha entrar e leia o código por lá. Ele vale para um celular.',
  qrCode: 'Código QR para o pareamento',
  scanWarning:
    'Este código dá acesso a todos os seus dados sincronizados, inclusive às senhas. Nunca o envie nem o mostre a ninguém, nem mesmo a um serviço de suporte.',
  timeLeft: 'Tempo restante:',
  approveTitle: 'Digite o número',
  approveIntro: 'Um celular leu o código e pede para entrar na sua conta.',
  account: 'Conta',
  phone: 'Celular',
  network: 'Rede',
  access: 'Ele receberá',
  accessDetails:
    'Todos os seus dados sincronizados, inclusive as senhas salvas. Ele fica conectado até você desconectá-lo.',
  approveWarning:
    'Digite apenas um número que você vê no seu próprio celular. Se ele não mostra nenhum, ou se alguém ditar o número, cancele.',
  number: 'Número no celular',
  approve: 'Conectar este celular',
  waiting: 'Aguardando o celular entrar…',
  again: 'Iniciar um novo pareamento',
  retry: 'Tentar de novo',
  confirmTitle: 'Esta conta é sua?',
  confirmWarning:
    'Este celular vai enviar senhas, favoritos e histórico para essa conta. Continue apenas se ela for sua e se foi você quem criou o código QR.',
  lookalike: 'Este endereço tem letras fora de A a Z. Letras assim podem imitar outro endereço.',
  confirm: 'Sim, esta conta é minha',
  numberTitle: 'Digite este número no computador',
};

export function pairingTexts(language: PageLanguage): PairingTexts {
  return language === 'pt-BR' ? BRAZILIAN_PORTUGUESE : ENGLISH;
}
