import { expect, test } from 'vitest';
import type { Terminal } from '../../../src/ctl/terminal/terminal.ts';
import { runFinalProbe } from '../../../src/setup/apply/final-probe.ts';
import type { Host } from '../../../src/setup/cluster-file/cluster-spec.ts';
import type { Shell } from '../../../src/setup/remote/shell.ts';

const pool = { kind: 'pool', host: 'pg1', address: '10.0.0.1:6432', state: 'ok' };
const failure = { hop: 'pgbouncer', code: 'KN0594', message: 'refused', hint: 'start it' };
const printed = (endpoint: object) => ({
  stdout: JSON.stringify({ member: 'pg1', repairs: ['a role'], endpoints: [endpoint] }),
});

const NO_LEADER = { stderr: 'error KN0587: no leader' };

type Output = { stdout?: string; stderr?: string };

test.each<[string, Output | Output[], boolean, RegExp, boolean?]>([
  ['every endpoint works', printed(pool), true, /Repaired: a role.*1 of 1/],
  ['one fails', printed({ ...pool, state: 'failing', failure }), false, /KN0594.*10.0.0.1:6432.*start it/],
  ['one fails with --local', printed({ ...pool, state: 'failing', failure }), true, /KN0594.*every host/, true],
  [
    'pg_hba.conf does not admit the probe',
    printed({ ...pool, state: 'failing', failure: { ...failure, code: 'KN0597' } }),
    true,
    /enabled: false/,
  ],
  [
    'the load balancer is not ready',
    printed({ ...pool, state: 'failing', failure: { ...failure, code: 'KN0585' } }),
    true,
    /does not work yet/,
  ],
  ['a repair fails', { stderr: 'error KN0588: could not' }, false, /KN0588/],
  ['the node has an earlier release', { stderr: "unknown command 'probe'" }, true, /no endpoint was tried/],
  ['the leader runs Patroni', { stderr: 'error KN0014: no feature' }, true, /no endpoint was tried/],
  ['the probe cannot run', NO_LEADER, false, /no endpoint was tried.*KN0587/s],
  ['the probe cannot run with --local', NO_LEADER, true, /no endpoint was tried/, true],
  ['the probe can run at the second attempt', [NO_LEADER, printed(pool)], true, /1 of 1/],
])('the end of setup apply when %s', async (_, ...[output, isOk, text, isOneHost]) => {
  const lines: string[] = [];
  const print = (line: string): void => void lines.push(line);
  const outputs = [output].flat();
  const next = () => (outputs.length > 1 ? outputs.shift() : outputs[0]);
  const shell: Pick<Shell, 'run'> = {
    run: () => Promise.resolve({ kind: 'exited', code: 0, stdout: '', stderr: '', ...next() }),
  };
  const terminal = { out: print, talk: print, progress: print, sleep: () => Promise.resolve() } as unknown as Terminal;
  expect(await runFinalProbe({ name: 'pg1' } as Host, () => shell as Shell, terminal, isOneHost === true)).toBe(isOk);
  expect(lines.join(' ')).toMatch(text);
});
