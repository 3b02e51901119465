// Which of pgBackRest's refusals the archive_command may skip. A stand-in delivers the archived files.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { wrapperScript } from '../../../src/features/backup/member/scripts.ts';

const STAND_IN = '#!/bin/sh\nshift 5 && [ "$1" = archive-get ] && cp "archive/$2" "$3"';
const SPOOL = 'spool/archive/shop/out';
/** A segment has 16 bytes here. Timelines 10 and 11 end in segment 3, after 4 and 8 bytes. */
const HISTORY = '9\t1/20\tx\n\n10\t1/34\tx\n\n11\t1/38\tx\n\n12\t1/50\tx\n';
const segment = (timeline: string, number = 3): string => `0000000${timeline}000000010000000${number}`;
const SETTLED = { name: segment('A'), code: 45, own: 'same', archived: 'sameDIVERGED', heir: 'other', timeline: 'D' };

test.each<[string, Partial<typeof SETTLED>, boolean]>([
  ['the versions agree up to the fork', {}, true],
  ['they are partial segments', { name: `${segment('A')}.partial` }, true],
  ['the local one is shorter, and the archive agrees with the heir', { own: 'sa', heir: 'sameLATER' }, true],
  ['they differ in the last byte before the fork', { archived: 'samE' }, false],
  ['the timeline ends in a later segment', { name: segment('A', 2) }, false],
  ["the history is another server's, and the segment is on the current timeline", { timeline: 'A' }, false],
  ['pgBackRest has failed for another reason', { code: 104 }, false],
])('whether a file is skipped if %s', (_, given, isSkipped) => {
  const { name, code, own, archived, heir, timeline } = { ...SETTLED, ...given };
  const dir = mkdtempSync(join(tmpdir(), `it's a "$dir" `));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const place = { dir, program: join(dir, 'program'), stanza: 'shop' };
  const files = {
    program: STAND_IN,
    pgbackrest: wrapperScript(place, { keepWalBytes: 0, queueMaxBytes: 0 }),
    [`${SPOOL}/${name}.error`]: `${code}\nrefused`,
    [`pg_wal/${name}`]: own.padEnd(16),
    [`pg_wal/${segment(timeline, 6)}`]: '',
    'pg_wal/0000000D.history': HISTORY,
    [`archive/${name}`]: archived.padEnd(16),
    [`archive/${segment('C')}`]: heir.padEnd(16),
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text, { mode: 0o700 });
  }
  spawnSync('sh', ['pgbackrest', 'archive-push', `pg_wal/${name}`], { cwd: dir });
  const results = [`${SPOOL}/${name}.ok`, `archive-conflicts/${name}`].map((path) => existsSync(join(dir, path)));
  expect(results).toEqual([isSkipped, isSkipped]);
});
