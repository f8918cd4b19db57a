/** Holds the settings and email fields that the email tests share. */

export const SETTINGS = {
  contentUrl: 'https://accounts.example/pages',
  syncUrl: 'https://accounts.example/pages/connect',
  sender: 'no-reply@accounts.example',
};
export const CODE = 'c0'.repeat(16);
export const UID = 'ab'.repeat(16);
export const ID = '1d'.repeat(16);
export const TOKEN = '70'.repeat(32);
export const TO = 'André+tag@example.org';
export const context = { service: 'sync', redirectTo: 'https://accounts.firefox.com/x?y=z&a=b', resume: 'r"<&' };
