import { expect, test } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { RESTORE_ERRORS } from '../../../src/errors/features/restore.ts';
import type { Instance } from '../../../src/features/copies/instance.ts';
import { secureNewestWal } from '../../../src/features/restore/copy/newest-wal.ts';
import type { Catalog } from '../../../src/features/restore/plan/catalog.ts';
import { archiveEndNote, assertEndAccepted, wantsAllCommits } from '../../../src/features/restore/plan/archive-end.ts';
import { checkedRequest, type RestoreRequest } from '../../../src/features/restore/request.ts';
import { memberAt } from '../../../src/client/members/find.ts';
import { FakeClock } from '../../support/runtime-ports.ts';

const SEGMENT_BYTES = 2 ** 24;
const LATEST: RestoreRequest = { target: { kind: 'latest', value: '' }, from_cluster: 'shop' };
const primary = memberAt('pg1', 'http://pg1.test:8008/patroni');
const route = { lastSegment: '000000010000000000000002', lastStoredMs: 0 };

const answer = (status: number, body: object): ApiReply => ({
  kind: 'answered',
  status,
  body: JSON.stringify(body),
  feature: 'restore',
});
const SILENT: ApiReply = { kind: 'late', why: 'no answer' };
const DENIED = answer(401, {});
const WRITING_THIRD = answer(200, { state: 'running', role: 'primary', xlog: { location: 3 * SEGMENT_BYTES + 100 } });

interface Situation {
  readonly asked: ApiReply;
  readonly status?: ApiReply;
  /** When the segment that the primary is writing reaches the archive. */
  readonly arrivesMs?: number;
  readonly request?: RestoreRequest;
}

async function outcome({ asked, status = WRITING_THIRD, arrivesMs = Infinity, request = LATEST }: Situation) {
  const clock = new FakeClock();
  const startMs = clock.nowMs;
  const callApi = ({ method }: ApiCall) => Promise.resolve(method === 'GET' ? status : asked);
  const context = { scope: 'copy', clock, callApi, log: { log: () => undefined } };
  const readCatalog = () => {
    const names = [route.lastSegment, ...(clock.nowMs - startMs >= arrivesMs ? ['000000010000000000000003'] : [])];
    return Promise.resolve({
      segments: new Map(names.map((name) => [name, 0])),
      segmentBytes: BigInt(SEGMENT_BYTES),
      histories: new Map(),
    } as unknown as Catalog);
  };
  const local = { context, signal: new AbortController().signal } as unknown as Instance;
  const ended: { doubt: string | undefined; seconds: number }[] = [];
  void secureNewestWal(local, { primary, timeline: 1, readCatalog }, request).then((doubt) =>
    ended.push({ doubt, seconds: Math.round((clock.nowMs - startMs) / 1000) }),
  );
  for (await clock.advance(0); ended.length === 0;) await clock.advance(100);
  return ended[0];
}

test.each<[string, Situation, string | undefined, number]>([
  ['archives on request', { asked: answer(200, { archived: true }), arrivesMs: 0 }, undefined, 0],
  ['cannot archive', { asked: answer(200, { archived: false }) }, 'archiving is failing', 0],
  [
    'drops the WAL that it claims to have archived',
    { asked: answer(200, { archived: true }) },
    'not in the archive',
    0,
  ],
  ['denies the request, and archives by itself', { asked: DENIED, arrivesMs: 30_000 }, undefined, 30],
  ['denies the request, and archives nothing', { asked: DENIED }, '401', 75],
  [
    'denies the request, which the user has accepted',
    { asked: DENIED, request: { ...LATEST, accept_archive_end: true } },
    '401',
    0,
  ],
  ['is silent', { asked: SILENT, status: SILENT, arrivesMs: 0 }, 'no answer', 0],
  ["is this cluster's own", { asked: SILENT, request: { target: LATEST.target } }, undefined, 0],
])('a primary that %s', async (_, situation, doubt, seconds) => {
  expect(await outcome(situation)).toEqual({ doubt: doubt && (expect.stringContaining(doubt) as string), seconds });
});

test('a doubt refuses the restore, unless the user accepts it or has declared the original lost', () => {
  const check = (more: object, doubt?: string) => () =>
    assertEndAccepted({ route, primary }, { ...LATEST, ...more }, doubt);
  expect(check({}, 'it is slow')).toThrow(
    RESTORE_ERRORS.endUnconfirmed({ cluster: 'shop', member: 'pg1', reason: 'it is slow' }).message,
  );
  expect(check({})).not.toThrow();
  expect(check({ accept_archive_end: true }, 'it is slow')).not.toThrow();
  expect(check({ take_over_archive: true }, 'it is slow')).not.toThrow();
});

test('the result says where the archive ends, unless the original has confirmed it', () => {
  expect(archiveEndNote({ route, primary })).toBeUndefined();
  expect(archiveEndNote({ route, primary }, 'it is slow')).toContain(route.lastSegment);
  expect(archiveEndNote({ route, primary: undefined })).toContain('no primary');
});

test('only the end of the WAL of another cluster needs a confirmation', () => {
  expect(wantsAllCommits(LATEST, 'copy')).toBe(true);
  expect(wantsAllCommits(LATEST, 'shop')).toBe(false);
  expect(wantsAllCommits({ ...LATEST, repo_time: '2030-01-01T00:00:00Z' }, 'copy')).toBe(false);
  expect(wantsAllCommits({ ...LATEST, target: { kind: 'name', value: 'a' } }, 'copy')).toBe(false);
  expect(() => checkedRequest({ target: { kind: 'latest' }, accept_archive_end: true })).toThrow(
    'needs --from-cluster',
  );
});
