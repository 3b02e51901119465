// `doctor --bundle`: one archive of the report, the cluster's state, and each member's settings, statistics and logs.
import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { storedEventsOf } from '../../../api/status/stored-event.ts';
import { decodeResponse } from '../../../client/call-agent.ts';
import { callMember, failureDetail } from '../../../client/call-member.ts';
import { callFeature, type FeatureCall } from '../../../client/feature-client.ts';
import type { FoundMembers } from '../../../client/members/find.ts';
import { ownVersion } from '../../../client/own-version.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { HIDDEN } from '../../../core/settings/mask.ts';
import type { Session } from '../../../ctl/session.ts';
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Snapshot } from '../../health/snapshot.ts';
import { MONITOR_API, statsCall } from '../api.ts';
import { LINES_MAX, LOG_SOURCES } from '../choices.ts';
import type { DoctorReport } from '../doctor/report.ts';
import { inTimeOrder, type LogEntry } from '../logs/logs.ts';
import { serverMessagesIn } from '../logs/server-messages.ts';
import { withoutSecretText, withoutSecretValues } from '../secrets.ts';
import { plain } from '../text.ts';
import { reportLines } from './print-report.ts';
import { logLine } from './show-logs.ts';

export interface Examination {
  readonly report: DoctorReport;
  readonly snapshot: Snapshot;
  readonly found: FoundMembers;
}

type File = readonly [name: string, text: string];

const BUDGET_MS = 12_000;
const TAR_MS = 60_000;
const ARCHIVE_BYTES_MAX = 256 * 1024 * 1024;
/** Views with query text are left out, because it may contain personal data. */
const VIEWS = ['replication', 'wal', 'slots'] as const;

/** Returns the path. An existing file is never replaced. */
export async function writeBundle(
  wanted: string | undefined,
  examination: Examination,
  session: Session,
): Promise<string> {
  const { report } = examination;
  const name = `kornak-${fileName(report.cluster)}-${report.checked_at.replaceAll(/[-:]|\.\d+/g, '')}`;
  const path = resolve(wanted ?? `${name}.tar.gz`);
  const files = await bundleFiles(examination, session);
  try {
    await writeFile(path, await archiveOf(name, files), { flag: 'wx', mode: 0o600 });
    return path;
  } catch (error) {
    throw new Refusal(MONITOR_ERRORS.bundleFailed({ path, detail: reasonOf(error) }));
  }
}

async function archiveOf(folder: string, files: readonly File[]): Promise<Buffer> {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-bundle-'));
  try {
    for (const [name, text] of files) {
      await mkdir(dirname(join(dir, folder, name)), { recursive: true });
      await writeFile(join(dir, folder, name), `${text}\n`);
    }
    const options = { encoding: 'buffer', maxBuffer: ARCHIVE_BYTES_MAX, timeout: TAR_MS } as const;
    return (await promisify(execFile)('tar', ['-czf', '-', '-C', dir, folder], options)).stdout;
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** Distinct names stay distinct, and none can leave the folder. */
function fileName(name: string): string {
  return name.replaceAll(/^\.|[^\w.-]/g, (character) => `%${character.charCodeAt(0).toString(16)}`).slice(0, 200);
}

function json(name: string, value: unknown): File {
  const text = (_: string, inner: unknown): unknown => (typeof inner === 'bigint' ? String(inner) : inner);
  return [name, JSON.stringify(withoutSecretValues(value), text, 2)];
}

async function bundleFiles({ report, snapshot, found }: Examination, session: Session): Promise<readonly File[]> {
  const missing: string[] = [];
  const members = await Promise.all(found.members.map((member) => memberFiles(member, snapshot, session, missing)));
  const { reading } = found;
  const width = Math.max(0, ...found.members.map(({ name }) => name.length));
  const logs = inTimeOrder(members.flatMap((each) => each.logs)).map((entry) => logLine(entry, width));
  const about = [
    `kornakctl ${ownVersion()}, ${report.checked_at}`,
    `Times in logs.txt are in ${new Intl.DateTimeFormat().resolvedOptions().timeZone}.`,
    "It has PostgreSQL's own messages, but no errors or statements of clients, because they may contain data.",
  ];
  return [
    [
      'report.txt',
      [...about, '', ...reportLines(report), ...missing.map(plain)].map((line) => withoutSecretText(line)).join('\n'),
    ],
    ['logs.txt', logs.join('\n')],
    json('report.json', report),
    json('etcd.json', snapshot.etcd ?? null),
    json('proxies.json', snapshot.routing ?? null),
    json('backups.json', snapshot.backup === 'off' ? { configured: false } : (snapshot.backup ?? null)),
    json('cluster.json', reading === undefined ? null : { ...reading.view, config: reading.config }),
    json('events.json', reading === undefined ? [] : storedEventsOf([reading.events(), reading.audit()])),
    ...members.flatMap(({ files }) => files),
  ];
}

/** Adds what could not be collected to `missing`. */
async function memberFiles(
  member: Member,
  snapshot: Snapshot,
  session: Session,
  missing: string[],
): Promise<{ files: readonly File[]; logs: readonly LogEntry[] }> {
  const { status, explanation, inspection } = snapshot.members.find(({ name }) => name === member.name) ?? {};
  const attempt = <T>(what: string, work: Promise<T>): Promise<T | undefined> =>
    work.catch((error: unknown) => void missing.push(`Not collected: ${what} of ${member.name}: ${reasonOf(error)}`));
  const feature = <T>(call: FeatureCall<T>): Promise<T> =>
    callFeature(session, member, { ...call, budgetMs: BUDGET_MS });
  const document = async (path: '/patroni' | '/kornak/explain' | '/kornak/config'): Promise<unknown> => {
    const reply = await callMember(member, { method: 'GET', path, budgetMs: BUDGET_MS }, session);
    if (reply.kind !== 'answered' || !/^[[{]/.test(reply.body)) throw new Error(failureDetail(reply));
    return JSON.parse(reply.body);
  };
  if (status === undefined) return { files: [], logs: [] };
  if (inspection === undefined) missing.push(`Not collected: logs and statistics of ${member.name}`);
  const requests = Object.entries({
    status: document('/patroni'),
    ...(explanation && {
      explain: document('/kornak/explain'),
      settings: document('/kornak/config').then(settingsByKey),
    }),
    ...(inspection && { inspection: Promise.resolve(inspection), parameters: feature(MONITOR_API.parameters) }),
    ...(inspection && Object.fromEntries(VIEWS.map((view) => [view, feature(statsCall(view))]))),
  }).map(async ([name, work]) =>
    json(`members/${fileName(member.name)}/${name}.json`, (await attempt(name, work)) ?? null),
  );
  // One request for each source, so that a busy log does not crowd out the others.
  const logs = (inspection === undefined ? [] : LOG_SOURCES).map(async (source) => {
    const found = await attempt(
      `${source} log`,
      feature({ ...MONITOR_API.logs, params: { source, lines: LINES_MAX } }),
    );
    missing.push(...(found?.notes ?? []).map(({ text }) => `Not collected: ${source} log of ${member.name}: ${text}`));
    const entries = found?.entries ?? [];
    return source === 'postgres' ? serverMessagesIn(entries) : entries;
  });
  return { files: await Promise.all(requests), logs: (await Promise.all(logs)).flat() };
}

/** Keyed by setting, so that secrets are recognized by their names. */
function settingsByKey(document: unknown): unknown {
  const rows = decodeResponse('GET /kornak/config', document);
  return rows === undefined ? HIDDEN : Object.fromEntries(rows.map(({ key, ...rest }) => [key, rest]));
}
