import { appendFileSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TroubleReader } from '../../../src/postgres/observe/health/server-trouble.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { realClock } from '../../support/real-clock.ts';

const SLOT = 'could not start WAL streaming: ERROR:  replication slot "a" does not exist';
const REMOVED = 'requested WAL segment 000000010000000000000003 has already been removed';
const STAMP = '2026-11-26 04:10:00.123 UTC';

async function follow(format: string) {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-log-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const binaries = { dir: '/usr/lib/postgresql/15/bin', majorVersion: 15 };
  const reader = new TroubleReader({ stateDir: dir, dataDir: dir }, () => binaries);
  const log = (text: string, file = 'first.log') => {
    writeFileSync(join(dir, 'current_logfiles'), `${format} ${file}\n`);
    appendFileSync(join(dir, file), text);
    return reader.look(deadlineIn(realClock, 15_000));
  };
  // Messages from before the first call are ignored.
  expect(await log(`${STAMP} PANIC:  could not locate a valid checkpoint record\n`)).toBeUndefined();
  return log;
}

test.each([
  ['stderr', `[7] user=,db= FATAL:  08P01: ${SLOT}\n`],
  ['jsonlog', `cut off"}\n${JSON.stringify({ error_severity: 'FATAL', message: SLOT })}\n`],
  ['csvlog', `cut "off\n${STAMP},,,7,,6.1,1,"a,\nb",${STAMP},,0,FATAL,08P01,"${SLOT.replaceAll('"', '""')}",,,,\n`],
])('the logging collector is followed in the format %s, also across a rotation', async (format, text) => {
  expect(await (await follow(format))(text)).toEqual({ kind: 'slotMissing', text: SLOT });
  expect(await (await follow(format))(text, 'second.log')).toEqual({ kind: 'slotMissing', text: SLOT });
});

test.each([`ERROR:  ${REMOVED}`, `LOG:  statement: select '${REMOVED}'`, `STATEMENT:  select 'FATAL:  ${REMOVED}'`])(
  'a message about a client or another standby is ignored: %s',
  async (line) => {
    expect(await (await follow('stderr'))(`${STAMP} ${line}\n`)).toBeUndefined();
  },
);

test.skipIf(!existsSync('/usr/share/locale/de/LC_MESSAGES/postgres-15.mo')).each([
  [
    'walRemoved',
    'FATAL:  konnte keine Daten vom WAL-Stream empfangen: FEHLER:  das angeforderte WAL-Segment 000000010000000000000003 wurde schon entfernt',
  ],
  ['broken', 'ПАНИКА:  не удалось считать правильную запись контрольной точки'],
])('a translated message is recognized as %s', async (kind, line) => {
  expect(await (await follow('stderr'))(`${STAMP} ${line}\n`)).toMatchObject({ kind });
});
