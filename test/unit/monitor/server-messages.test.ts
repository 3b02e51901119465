import { expect, test } from 'vitest';
import { recordsIn } from '../../../src/features/monitor/logs/parse-log.ts';
import { serverMessagesIn } from '../../../src/features/monitor/logs/server-messages.ts';

const TIME = '2026-05-01 03:00:00.000 UTC';

function kept(log: string, format: 'stderr' | 'jsonlog' = 'stderr'): readonly string[] {
  const records = recordsIn(log, { format, modifiedMs: 0 });
  return serverMessagesIn(records.map(({ text }) => ({ time: '', member: 'pg1', source: 'postgres', text }))).map(
    ({ text }) => text,
  );
}

test.each(['', '10.0.0.5 ', 'shop@shop '])('after the prefix "%s", no value of a client is kept', (client) => {
  const own = [
    'LOG:  server process (PID 7) was terminated by signal 9: Killed',
    'FATAL:  could not connect to the primary server: refused\n\tIs it running?',
    'PANIC:  invalid page',
    'CONTEXT:  WAL redo at 0/1',
  ];
  const clients = [
    'ERROR:  column "secret" does not exist',
    'DETAIL:  Failing row contains (secret).',
    'STATEMENT:  select\n\tLOG:  secret',
    'LOG:  duration: 9 ms  execute a: select secret',
    "DETAIL:  parameters: $1 = 'secret'",
    'WARNING:  secret',
    'CONTEXT:  PL/pgSQL function f() line 1 at RAISE',
    'FEHLER:  secret',
    'LOG:  Dauer: 9 ms  Anweisung: select secret',
    'LOG:  instruction : select secret',
    'LOG:  Ausführen S_1: select secret',
  ];
  const lines = [
    own[0],
    "DETAIL:  Failed process was running: select 'secret'",
    'DETAIL:  Der fehlgeschlagene Prozess führte aus: select secret',
    ...clients.map((text) => client + text),
    ...own.slice(1),
  ];
  const log = `\tsecret\n${lines.map((text) => `${TIME} [7] ${text}\n`).join('')}`;
  expect(kept(log)).toEqual(own.map((text) => `[7] ${text}`));
});

test('a structured log shows which messages are those of clients', () => {
  const records = [{ message: 'checkpoint starting' }, { message: 'a\nLOG:  secret', remote_host: '10.0.0.5' }];
  const log = records.map((it) => JSON.stringify({ timestamp: TIME, error_severity: 'LOG', ...it })).join('\n');
  expect(kept(log, 'jsonlog')).toEqual(['LOG:  checkpoint starting']);
});
