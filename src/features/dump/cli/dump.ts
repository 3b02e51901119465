// `kornakctl dump`.
import { basename, resolve } from 'node:path';
import { oneLine } from '../../../core/basics/one-line.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { awaitTask, callFeature, isUnsupported } from '../../../client/feature-client.ts';
import type { TaskRecord } from '../../../core/model/task.ts';
import { sizeText } from '../../../core/model/units.ts';
import { followTask, taskCommands, withInterruptNotice } from '../../../ctl/follow-task.ts';
import { rowsFormat } from '../../../ctl/output/format.ts';
import { localSeconds } from '../../../ctl/output/local-time.ts';
import { prettyTable } from '../../../ctl/output/pretty-table.ts';
import { printedFields } from '../../../ctl/output/print-rows.ts';
import type { Session } from '../../../ctl/session.ts';
import { DUMP_ERRORS } from '../../../errors/features/dump.ts';
import { Refusal } from '../../../system/refusal.ts';
import { withJsonFailure } from '../../../ctl/output/json-failure.ts';
import { ADMIN_API } from '../../admin/api.ts';
import { getAdmin } from '../../admin/cli/admin-client.ts';
import { DUMP_API } from '../api.ts';
import { statementsOf } from '../mask/statements.ts';
import { checkedRestore, type DumpRestoreRequest, usageError, withPlainName } from '../request.ts';
import { type Dump, type DumpRestored, WARNING_PREFIX } from '../status.ts';
import { keepsUsers, keptUsersNotes, otherUsers } from '../users.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import type { ListFlags, CreateFlags, RestoreFlags } from '../commands.ts';
import { confirmPlan } from '../../../ctl/confirm-plan.ts';

/** A dump, and the members that can read it. */
interface Found extends Dump {
  readonly members: readonly string[];
}

interface Listing {
  /** Oldest first. */
  readonly dumps: readonly Found[];
  /** The members that may have more dumps. */
  readonly silent: readonly string[];
}

export const create = withJsonFailure(runCreate);
export const list = withJsonFailure(runList);
export const restore = withJsonFailure(runRestore);

async function viewOf(named: string | undefined, session: Session): Promise<ClusterView> {
  return (await readExisting(namedCluster(named, session), session)).view;
}

function leaderOf(view: ClusterView, named: string | undefined, session: Session): Member {
  const leader = leaderMember(view);
  if (leader === undefined) throw new Refusal(DUMP_ERRORS.noPrimary({ cluster: namedCluster(named, session) }));
  return leader;
}

function print({ terminal }: Session, { json }: ListFlags, document: object, text: string): number {
  terminal.out(json === true ? JSON.stringify(document) : text);
  return 0;
}

function sizeOf({ databases }: Dump): string {
  return sizeText(databases.reduce((sum, { bytes }) => sum + bytes, 0));
}

function namesOf({ databases }: Dump): readonly string[] {
  return databases.map(({ name }) => name);
}

async function runCreate(named: string | undefined, flags: CreateFlags, session: Session): Promise<number> {
  const leader = leaderOf(await viewOf(named, session), named, session);
  const body = { databases: flags.database };
  const task = await callFeature(session, leader, { ...DUMP_API.create, body });
  if (!flags.wait) return print(session, flags, task, `Started task ${task.id} on ${leader.name}.`);
  const dump = await followTask(session, leader, DUMP_API.create, task);
  return print(
    session,
    flags,
    dump,
    `Dump ${dump.id} is complete: ${oneLine(namesOf(dump).join(', '))} (${sizeOf(dump)}).`,
  );
}

/** Asks every member, because the directory may not be shared. */
async function findDumps(members: readonly Member[], session: Session): Promise<Listing> {
  const answers = await Promise.allSettled(members.map((member) => callFeature(session, member, DUMP_API.list)));
  const [first] = answers;
  if (first?.status === 'rejected' && answers.every(({ status }) => status === 'rejected')) throw first.reason;
  const found = new Map<string, Found>();
  for (const [index, answer] of answers.entries()) {
    const name = members[index]?.name ?? '';
    if (answer.status === 'rejected')
      session.terminal.talk(`Warning: no dumps from ${name}: ${reasonOf(answer.reason)}`);
    for (const dump of answer.status === 'fulfilled' ? answer.value.dumps : [])
      found.set(dump.id, { ...dump, members: [...(found.get(dump.id)?.members ?? []), name] });
  }
  const isSilent = answers.map((answer) => answer.status === 'rejected' && !keepsNoDumps(answer.reason));
  const silent = members.filter((_, index) => isSilent[index]).map(({ name }) => name);
  return { dumps: [...found.values()].toSorted((a, b) => (a.id < b.id ? -1 : 1)), silent };
}

/** The member runs Patroni, or has no directory for dumps. */
function keepsNoDumps(error: unknown): boolean {
  return isUnsupported(error) || (error instanceof Refusal && error.problem.code === DUMP_ERRORS.notConfigured.code);
}

async function runList(named: string | undefined, flags: ListFlags, session: Session): Promise<number> {
  const { dumps } = await findDumps((await viewOf(named, session)).members, session);
  const format = rowsFormat(flags);
  if (format !== undefined) {
    const items = dumps.flatMap((dump) =>
      dump.databases.map(({ name, bytes }) => ({ ...dump, database: name, bytes })),
    );
    return print(session, flags, { dumps }, printedFields(format, ['id', 'started_at', 'database', 'bytes'], items));
  }
  const columns = ['Dump', 'Started', 'Size', 'Databases', 'Readable on'].map((title) => ({
    title,
    isRight: title === 'Size',
  }));
  const rows = dumps.map((dump) => [
    dump.id,
    localSeconds(new Date(dump.started_at)),
    sizeOf(dump),
    oneLine(namesOf(dump).join(', ')),
    dump.members.join(', '),
  ]);
  return print(
    session,
    flags,
    { dumps },
    dumps.length === 0 ? 'No running member has a dump.' : prettyTable(columns, rows),
  );
}

function requestOf(flags: RestoreFlags): DumpRestoreRequest {
  const { dump, file, database, table, as, owner, replace, roles, revive } = flags;
  return {
    dump,
    file,
    database,
    table,
    as,
    owner,
    replace,
    roles,
    revive: revive.length > 0 ? [...revive] : undefined,
    exclude_objects: [...flags.excludeObject],
    allow_administered: flags.allowAdministered,
    keep_large_objects: flags.keepLargeObjects,
  };
}

/** Checks the file before any member is asked. */
async function maskOf(flags: RestoreFlags, { terminal }: Session): Promise<DumpRestoreRequest> {
  // The type of a negated option does not follow its parser.
  const files = flags.mask as readonly (string | null)[];
  if (files.length > 1) throw usageError('give either one --mask or --no-mask');
  const [file] = files;
  if (file === undefined) return {};
  if (file === null) return { no_mask: true };
  const mask = { file: basename(file), sql: await terminal.read(file) };
  statementsOf(mask);
  return { mask };
}

async function runRestore(named: string | undefined, flags: RestoreFlags, session: Session): Promise<number> {
  const { member: wanted, dryRun } = flags;
  const request = { ...requestOf(flags), ...(await maskOf(flags, session)) };
  const view = await viewOf(named, session);
  const leader = leaderOf(view, named, session);
  const members = view.members.filter(({ name }) => wanted === undefined || name === wanted);
  if (members.length === 0) throw usageError(`etcd does not list member ${wanted}`);
  const { body, holders, doubts } =
    request.file === undefined
      ? chooseDump(await findDumps(members, session), request, leader)
      : {
          body: { ...request, file: resolve(request.file) },
          holders: members
            .filter(({ data }) => wanted !== undefined || data.apiUrl === session.ownApiUrl)
            .map(({ name }) => name),
          doubts: [],
        };
  const member = holders.includes(leader.name) ? leader : (members.find(({ name }) => name === holders[0]) ?? leader);
  if (dryRun === true || request.replace === true) {
    const plan = { ...checkedRestore(body), member: member.name };
    const notes = [...doubts, ...(await effectsOf(withPlainName(plan), leader, session))];
    const lines = notes.map((note) => `\nNote: ${oneLine(note)}`).join('');
    if (dryRun === true) return print(session, flags, { plan, notes }, `Dry run: would ${actionText(plan)}${lines}`);
    session.terminal.talk(`Plan: ${actionText(plan)}${lines}`);
    const declined = CTL_ERRORS.declined({ action: 'dump restore' });
    await confirmPlan({ declined }, flags, session.terminal);
  }
  const task = await callFeature(session, member, { ...DUMP_API.restore, body: checkedRestore(body) });
  const restored = await withInterruptNotice(session, interruptNotice(task, request, named), () =>
    followRestore(session, member, task),
  );
  const result = doubts.length === 0 ? restored : { ...restored, notes: [...doubts, ...(restored.notes ?? [])] };
  return print(session, flags, result, restoredText(result));
}

function interruptNotice(task: TaskRecord, request: DumpRestoreRequest, cluster: string | undefined): string {
  const effect = request.replace === true ? `, and will drop the earlier copy "${withPlainName(request).as}"` : '';
  return `The restore goes on${effect}.\n${taskCommands(task, cluster)}`;
}

/** A warning gets a line of its own, because the progress line does not stay. */
function followRestore(session: Session, member: Member, started: TaskRecord): Promise<DumpRestored> {
  let last = '';
  const onTask = ({ progress }: TaskRecord): void => {
    const detail = progress?.detail ?? '';
    if (detail !== last && detail.startsWith(WARNING_PREFIX)) session.terminal.talk(oneLine(detail));
    last = detail;
  };
  return awaitTask(session, { member, endpoint: DUMP_API.restore, started, onTask }, session.terminal);
}

function restoredText(result: DumpRestored): string {
  const what = result.table === null ? '' : `table ${result.table} in `;
  const roles = result.created_roles.length === 0 ? '' : ` Created roles: ${result.created_roles.join(', ')}.`;
  const rows = result.rows === undefined ? '' : `\nRows: ${result.rows}`;
  const notes = (result.notes ?? []).map((note) => `\nNote: ${oneLine(note)}`).join('');
  return oneLine(`Restored ${result.source} as ${what}database ${result.database}.${roles}`) + rows + notes;
}

/** What the restore does to an earlier database with the new name, and to its users. */
async function effectsOf(request: DumpRestoreRequest, leader: Member, session: Session): Promise<readonly string[]> {
  const { table, database, as, owner, replace } = request;
  if (table !== undefined || (owner === undefined && as !== database)) return [];
  const users = await getAdmin(session, leader, ADMIN_API.users);
  const others = keepsUsers(request, users) ? [] : otherUsers(request, users);
  return [
    ...(replace === true
      ? [
          `if "${as}" is a staging copy of "${database}", its sessions end and its data is dropped once the new copy is loaded`,
        ]
      : []),
    ...keptUsersNotes(request, users),
    ...(others.length === 0
      ? []
      : [`these users keep their access only if "${as}" still exists: ${others.join(', ')}`]),
  ];
}

function actionText(request: DumpRestoreRequest & { readonly member: string }): string {
  const { table, database, file, dump, as = 'NAME_restored_TIME' } = request;
  const what = `${table === undefined ? '' : `table ${table} of `}${database === undefined ? 'the database' : `database ${database}`}`;
  const masked = request.mask === undefined ? '' : `, masked with ${request.mask.file}`;
  return `restore ${what} from ${file ?? `dump ${dump}`} on ${request.member} as ${as}${masked}`;
}

/** The database need not be named if there is only one besides `postgres`. */
function chooseDump({ dumps: all, silent }: Listing, request: DumpRestoreRequest, leader: Member) {
  const unasked = request.dump === undefined ? silent : [];
  // The primary makes the dumps. Another silent member may be a lost primary, which must not prevent a restore.
  if (unasked.includes(leader.name)) throw new Refusal(DUMP_ERRORS.newestUnknown({ member: leader.name }));
  const doubts = unasked.map((name) => `${name} did not list its dumps, and may have a newer one`);
  const dumps = all.filter(({ id }) => id === (request.dump ?? id));
  const names = [...new Set(dumps.flatMap(namesOf))];
  const candidates = names.length === 1 ? names : names.filter((name) => name !== 'postgres');
  if (request.database === undefined && candidates.length > 1)
    throw new Refusal(DUMP_ERRORS.databaseNeeded({ databases: names.join(', ') }));
  const database = request.database ?? candidates[0];
  const dump = dumps.findLast((each) => namesOf(each).includes(database ?? ''));
  const what = `${request.dump === undefined ? 'a dump' : `dump ${request.dump}`}${database === undefined ? '' : ` of database "${database}"`}`;
  if (dump === undefined) throw new Refusal(DUMP_ERRORS.noDump({ what }));
  return { body: { ...request, dump: dump.id, database }, holders: dump.members, doubts };
}
