import { passwordHashText } from '../../../config/values/password-hash.ts';
import type { Terminal } from '../../../ctl/terminal/terminal.ts';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import { Refusal } from '../../../system/refusal.ts';
import { newPasswordHash } from '../server/passwords.ts';

const LENGTH_MIN = 8;
const LENGTH_MAX = 1_024;

export async function printPasswordHash(terminal: Terminal, isInteractive: boolean): Promise<void> {
  const password = isInteractive
    ? await terminal.askSecret('Password')
    : (await terminal.read('-')).replace(/\r?\n$/, '');
  const detail = flawOf(password);
  if (detail !== undefined) throw new Refusal(DASHBOARD_ERRORS.unusablePassword({ detail }));
  if (isInteractive && (await terminal.askSecret('Repeat the password')) !== password)
    throw new Refusal(DASHBOARD_ERRORS.unusablePassword({ detail: 'was not repeated correctly' }));
  terminal.out(passwordHashText(await newPasswordHash(password)));
}

function flawOf(password: string): string | undefined {
  if (/[\r\n]/.test(password)) return 'has more than one line';
  if (password.length < LENGTH_MIN) return 'is too short';
  return password.length > LENGTH_MAX ? 'is too long' : undefined;
}
