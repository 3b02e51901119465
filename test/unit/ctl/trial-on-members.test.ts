import { expect, test } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { BATMAN, member } from './a-session.ts';
import { runCtl } from './run-ctl.ts';

const kornak = (settings = ''): string => `,"kornak":{"protocol":1,"can":[],"settings":{"revision":1${settings}}}`;
const lines = (means: string, outcome: string, text = ''): ApiReply => ({
  kind: 'answered',
  status: 200,
  body: JSON.stringify([{ means, outcome, text }]),
});
const FITS = lines('huge pages', 'passed');
const LACKS = lines('huge pages', 'refused', 'too few');
const WITHOUT = lines('scratch start', 'passed');

/** The replica is asked first. */
async function edit(pair: string, replica: ApiReply, primary: ApiReply, settings = '') {
  const batman = {
    ...BATMAN,
    'members/postgresql0': member(35430, 'primary', kornak(settings)),
    'members/postgresql1': member(35431, 'replica', kornak()),
  };
  const api = ({ url }: ApiCall): ApiReply => {
    if (!url.endsWith('/kornak/trial')) return { kind: 'answered', status: 200, body: '[]' };
    return url.includes(':38008/') ? primary : replica;
  };
  const { code, session } = await runCtl(['edit-config', '--force', '-p', pair], { clusters: { batman }, api });
  const asked = session.calls.filter(({ url }) => url.endsWith('/kornak/trial')).length;
  return { code, asked, said: session.terminal.talkLines.join('\n') };
}

test.each([
  ['shared_buffers=8GB', FITS],
  ['huge_pages=on', WITHOUT],
])('%s is not written if another member than the first lacks the huge pages', async (pair, replica) => {
  const { code, said } = await edit(pair, replica, LACKS);
  expect(code).toBe(1);
  expect(said).toMatch(/on postgresql0:\n +huge pages +refused +too few[^]*failed validation on postgresql0/);
});

test.for<[string, ApiReply, ApiReply, string, number]>([
  ['every member has them', FITS, FITS, '', 2],
  ['the other member does not answer', FITS, { kind: 'unreachable', why: 'refused', isUnsent: true }, '', 2],
  ['the other member has already rejected the current settings', FITS, LACKS, ',"refused":"too few"', 1],
  ['they are not in use', WITHOUT, LACKS, '', 1],
])('a change is written if %s', async ([, replica, primary, settings, asked]) => {
  expect(await edit('shared_buffers=8GB', replica, primary, settings)).toMatchObject({ code: 0, asked });
});

test('a change is not written without validation if the client lacks the default login', async () => {
  const denied: ApiReply = { kind: 'answered', status: 401, body: 'a login is required', code: 'KN4105' };
  const { code, said } = await edit('shared_buffers=8GB', denied, denied);
  expect(code).toBe(1);
  expect(said).toMatch(/KN4105[^]*--no-trial/);
});
