// kornakctl tune: compares the proposal with the settings in effect, and applies it like edit-config.
import { absentMembers } from '../../../../client/members/roles.ts';
import type { ClusterView } from '../../../../core/model/cluster.ts';
import { sizeText } from '../../../../core/model/units.ts';
import type { SettingMap } from '../../../../core/settings/read-settings.ts';
import { namedCluster, readExisting } from '../../../../client/read-cluster.ts';
import { editConfig } from '../../../../ctl/commands/edit-config/edit-config.ts';
import { overrideWarnings } from '../../../../client/operations/config-change.ts';
import { rollingRestart } from '../../../../ctl/commands/restart/rolling-restart.ts';
import { warningText } from '../../../../ctl/output/code-lines.ts';
import type { Warning } from '../../../../errors/problem.ts';
import type { Format } from '../../../../ctl/output/format.ts';
import { cell, printedRows } from '../../../../ctl/output/print-rows.ts';
import { refusedExit, type Session } from '../../../../ctl/session.ts';
import { ADMIN_ERRORS } from '../../../../errors/features/admin.ts';
import { ADMIN_API } from '../../api.ts';
import type { Hardware } from '../../hardware.ts';
import type { TuningFacts } from '../../status.ts';
import { Refusal } from '../../../../system/refusal.ts';
import { shellQuote } from '../../../../system/shell-quote.ts';
import { askMembers, getAdmin } from '../admin-client.ts';
import { compareTuning, shareOfMachine, type TuningRow } from '../../tune/compare.ts';
import { LIMITS, unsetLimits } from '../../tune/limits.ts';
import { proposeTuning, sizeSetting, smallestHardware } from '../../tune/propose.ts';
import type { TuneFlags } from './command.ts';

type MemberFacts = TuningFacts & { readonly name: string };

const SAMPLE: Hardware = { memoryBytes: 2 ** 30, cores: 1, storage: 'ssd', walDiskBytes: 2 ** 30 };
const NAMES = proposeTuning({ hardware: SAMPLE, workload: 'oltp', maxConnections: 1 }).map(({ name }) => name);
const COLUMNS = ['Parameter', 'Current', 'Proposed', 'Change', 'Reason'];

export async function tune(named: string | undefined, flags: TuneFlags, session: Session): Promise<number> {
  const { terminal } = session;
  const cluster = namedCluster(named, session);
  const { view } = await readExisting(cluster, session);
  const { members, hardware } = await measure(view, flags, session);
  const parameters = parametersOf(view);
  const proposals = proposeTuning({
    hardware,
    workload: flags.workload,
    maxConnections: Number(parameters['max_connections']) || 100,
    workerProcesses: Number(parameters['max_worker_processes']) || 8,
  });
  const rows = [...compareTuning(proposals, parameters, members), ...limitRows(view)];
  terminal.talk(`Sized for ${hardwareText(hardware)}, with the workload ${flags.workload}`);
  terminal.out(tableOf(rows, flags.format));
  const changes = rows.filter(({ isToWrite }) => isToWrite);
  // edit-config reports the overrides of what it writes.
  const unreported = rows.filter(({ isToWrite }) => !(isToWrite && flags.apply));
  const paths = unreported.map(({ name }) => pathOf(name));
  for (const warning of [
    ...(await overrideWarnings({ cluster, view, paths }, session)),
    ...alteredSettings(members, rows),
  ])
    terminal.talk(warningText(warning));
  if (changes.length === 0) terminal.talk('Not changed: the dynamic configuration needs no change');
  else if (!flags.apply) terminal.talk(`Run this command with --apply to change ${changes.length} settings`);
  if (!flags.apply) return 0;
  if (changes.length > 0 && !(await write(cluster, changes, flags, session))) return refusedExit(session);
  const isPending =
    view.members.some(({ data }) => data.pendingRestart) || changes.some(({ needsRestart }) => needsRestart);
  return isPending ? offerRestart(cluster, flags, session) : 0;
}

async function measure(view: ClusterView, flags: TuneFlags, session: Session) {
  const call = { ...ADMIN_API.tuning, params: { names: NAMES.join(',') } };
  const { answers: members, silent } = await askMembers(
    view.members,
    async (member): Promise<MemberFacts> => ({
      ...(await getAdmin(session, member, call)),
      name: member.name,
    }),
    session,
  );
  const unknown = [...silent, ...absentMembers(view)];
  if ((unknown.length > 0 || members.length === 0) && (flags.memory === undefined || flags.cores === undefined))
    throw new Refusal(ADMIN_ERRORS.hardwareUnknown({ names: unknown.join(', ') || 'any member' }));
  const shares = members.map((member) => {
    const share = shareOfMachine(member, members);
    const note =
      share.memoryBytes < member.hardware.memoryBytes ? ' (its share of a machine with several members)' : '';
    session.terminal.talk(`${member.name}: ${hardwareText(share)}${note}`);
    return share;
  });
  return { members, hardware: withOverrides(shares, flags) };
}

function withOverrides(measured: readonly Hardware[], flags: TuneFlags): Hardware {
  const smallest = smallestHardware(measured);
  const { memory: memoryBytes = smallest.memoryBytes, cores = smallest.cores } = flags;
  return {
    ...smallest,
    memoryBytes,
    cores,
    storage: flags.storage ?? (measured.length === 0 ? 'unknown' : smallest.storage),
  };
}

function limitRows({ config }: ClusterView): readonly TuningRow[] {
  const change = { current: 'off', isDifferent: true, needsRestart: false, isToWrite: true };
  return unsetLimits(config.raw ?? {}).map((limit) => ({ ...limit, ...change, key: limit.name }));
}

function isLimit(key: string): boolean {
  return LIMITS.some(({ name }) => name === key);
}

function pathOf(key: string): string {
  return isLimit(key) ? key : `postgresql.parameters.${key}`;
}

function parametersOf(view: ClusterView): SettingMap {
  return view.config.value?.parameters ?? {};
}

function hardwareText({ memoryBytes, cores, storage, walDiskBytes }: Hardware): string {
  const disk = walDiskBytes === undefined ? [] : [`a WAL disk of ${sizeText(walDiskBytes)}`];
  const kind = storage === 'unknown' ? 'unknown storage' : storage.toUpperCase();
  return [
    `${sizeSetting(memoryBytes / 2 ** 20)} of RAM`,
    `${cores} ${cores === 1 ? 'core' : 'cores'}`,
    kind,
    ...disk,
  ].join(', ');
}

function tableOf(rows: readonly TuningRow[], format: Format): string {
  const changeOf = ({ isDifferent, needsRestart }: TuningRow): string =>
    isDifferent ? (needsRestart ? 'restart' : 'reload') : '';
  return printedRows(format, {
    columns: COLUMNS.map((title) => ({ title })),
    names: COLUMNS.map((title) => title.toLowerCase()),
    rows: rows.map((row) => [row.name, row.current, String(row.value), changeOf(row), row.reason].map(cell)),
  });
}

function alteredSettings(members: readonly MemberFacts[], rows: readonly TuningRow[]): readonly Warning[] {
  return members.flatMap((member) =>
    member.settings
      .filter(({ name, overridden_in: file }) => file !== null && rows.some((row) => row.name === name))
      .map(({ name, overridden_in: file }) => ({
        message: `${name} is overridden on ${member.name} by ${file ?? ''}`,
        hint: `run ALTER SYSTEM RESET ${name} there`,
      })),
  );
}

/** Returns false if the user declined. */
async function write(
  cluster: string,
  changes: readonly TuningRow[],
  flags: TuneFlags,
  session: Session,
): Promise<boolean> {
  const set = changes.map(({ key, value }) => `${pathOf(key)}=${value}`);
  await editConfig({ cluster, set, pg: [], quiet: true, trial: true, force: flags.force === true }, session);
  const { view } = await session.dcs.read(cluster);
  const isStored = ({ key, value }: TuningRow): boolean =>
    isLimit(key) ? limitRows(view).length === 0 : String(parametersOf(view)[key]) === String(value);
  return changes.every(isStored);
}

async function offerRestart(cluster: string, { restart, force }: TuneFlags, session: Session): Promise<number> {
  const question = 'Some settings need a restart. Restart the members one at a time now, with a switchover?';
  if (restart === true || (force !== true && (await session.terminal.confirm(question))))
    return rollingRestart(
      {
        cluster,
        isPending: true,
        isForced: force === true,
        isAgreed: true,
        ignoresEarlierRun: false,
        timeout: undefined,
      },
      session,
    );
  session.terminal.out(
    `Some settings take effect only after: kornakctl restart ${shellQuote(cluster)} --rolling --pending`,
  );
  return 0;
}
