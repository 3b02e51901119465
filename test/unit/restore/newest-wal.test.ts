import { expect, test } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import type { Member } from '../../../src/core/model/cluster.ts';
import { RESTORE_ERRORS } from '../../../src/errors/features/restore.ts';
import type { Instance } from '../../../src/features/copies/instance.ts';
import { secureNewestWal, surveyWithAllCommits } from '../../../src/features/restore/copy/newest-wal.ts';
import type { Catalog } from '../../../src/features/restore/plan/catalog.ts';
import { archiveEndNote, assertEndAccepted, wantsAllCommits } from '../../../src/features/restore/plan/archive-end.ts';
import { checkedRequest, type RestoreRequest } from '../../../src/features/restore/request.ts';
import { runningPrimary, type Survey } from '../../../src/features/restore/plan/survey.ts';
import { FakeClock } from '../../support/runtime-ports.ts';
import { failure, readingOf } from '../ctl/a-session.ts';

const SEGMENT_BYTES = 2 ** 24;
const LATEST: RestoreRequest = { target: { kind: 'latest', value: '' }, from_cluster: 'shop' };
const primary = { name: 'pg1' };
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

/** The original's keys while a member leads, and has published a position in that segment. */
function leading(segment: number, name = 'pg1', timeline = 1): Keys {
  const position = { timeline, xlog_location: segment * SEGMENT_BYTES + 100 };
  const data = { api_url: `http://${name}.test:8008/patroni`, role: 'primary', state: 'running', ...position };
  return { config: '{"ttl":30,"loop_wait":10}', leader: name, [`members/${name}`]: JSON.stringify(data) };
}

type Keys = Readonly<Record<string, string>>;

interface Situation {
  readonly asked: ApiReply;
  readonly status?: ApiReply;
  /** When the third segment reaches the archive. */
  readonly arrivesMs?: number;
  readonly request?: RestoreRequest;
  /** The original's keys at each time. */
  readonly keys?: (ms: number) => Keys;
}

function original({ asked, status = WRITING_THIRD, arrivesMs = Infinity, keys = () => leading(3) }: Situation) {
  const clock = new FakeClock();
  const startMs = clock.nowMs;
  const callApi = ({ method, url }: ApiCall) => {
    if (url.includes('pg2')) return Promise.resolve(method === 'GET' ? WRITING_THIRD : answer(200, { archived: true }));
    return Promise.resolve(method === 'GET' ? status : asked);
  };
  const reading = () => readingOf(keys(clock.nowMs - startMs));
  const dcs = { read: () => Promise.resolve(reading()) };
  const context = { scope: 'copy', clock, callApi, dcs, log: { log: () => undefined } };
  const survey = (): Survey => {
    const member = runningPrimary(reading().view);
    return { route, primary: member, timeline: member?.data.timeline ?? 1 } as Survey;
  };
  const catalog = () => {
    const third = ['000000010000000000000003', '000000020000000000000003'];
    const names = [route.lastSegment, ...(clock.nowMs - startMs >= arrivesMs ? third : [])];
    return Promise.resolve({
      segments: new Map(names.map((name) => [name, 0])),
      segmentBytes: BigInt(SEGMENT_BYTES),
      histories: new Map(),
    } as unknown as Catalog);
  };
  const timed = async <T>(work: Promise<T>) => {
    const ended: number[] = [];
    void Promise.allSettled([work]).then(() => ended.push(Math.round((clock.nowMs - startMs) / 1000)));
    for (await clock.advance(0); ended.length === 0;) await clock.advance(100);
    return { value: await work, seconds: ended[0] };
  };
  return { local: { context, signal: new AbortController().signal } as unknown as Instance, survey, catalog, timed };
}

async function outcome(situation: Situation) {
  const { local, survey, catalog, timed } = original(situation);
  const surveyed = { primary: survey().primary as Member, timeline: 1, readCatalog: catalog };
  const { value, seconds } = await timed(secureNewestWal(local, surveyed, situation.request ?? LATEST));
  return { doubt: value, seconds };
}

async function noteOf(situation: Situation): Promise<string | undefined> {
  const { local, survey, catalog, timed } = original(situation);
  const reader = { survey: () => Promise.resolve(survey()), catalog };
  return (await timed(surveyWithAllCommits(local, LATEST, survey(), reader))).value.endNote;
}

const UNREACHABLE = { asked: SILENT, status: SILENT };
const DIES: Situation = { ...UNREACHABLE, keys: (ms) => (ms < 30_000 ? leading(2) : {}) };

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
  [
    'is unreachable, and had published an old position that is archived',
    { ...UNREACHABLE, arrivesMs: 60_000, keys: (ms) => leading(ms < 9000 ? 2 : 3) },
    undefined,
    60,
  ],
  ['is unreachable and idle, with all WAL archived', { ...UNREACHABLE, keys: () => leading(2) }, undefined, 42],
  ['is unreachable, and archives nothing', UNREACHABLE, 'not in the archive', 117],
  [
    'is unreachable, which the user has accepted',
    { ...UNREACHABLE, keys: () => leading(2), request: { ...LATEST, accept_archive_end: true } },
    'no answer',
    0,
  ],
  ['has died, with its last published position archived', DIES, 'no answer', 30],
  ["is this cluster's own", { asked: SILENT, request: { target: LATEST.target } }, undefined, 0],
])('a primary that %s', async (_, situation, doubt, seconds) => {
  expect(await outcome(situation)).toEqual({ doubt: doubt && (expect.stringContaining(doubt) as string), seconds });
});

test('a restore goes on if the primary has died meanwhile, and follows a failover', async () => {
  expect(await noteOf(DIES)).toContain('no primary');
  const keys = (ms: number): Keys => (ms < 30_000 ? leading(2) : leading(3, 'pg2', 2));
  expect(await noteOf({ ...UNREACHABLE, keys, arrivesMs: 30_000 })).toBeUndefined();
  await expect(noteOf(UNREACHABLE)).rejects.toMatchObject(failure(RESTORE_ERRORS.endUnconfirmed));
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
