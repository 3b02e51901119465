// The calls that move a running server from its old service to Kornak. Each can be cut short anywhere, and run again.
import { access, constants, mkdir, readdir, readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { DYNAMIC_FILE, writeSharedConfig } from '../../postgres/access/conf/shared-config-file.ts';
import type { Deadline } from '../../system/deadline.ts';
import { exists, removeFile, replaceFile } from '../../system/write-file.ts';
import { STOP_MS } from '../apply/cluster-actions.ts';
import { unprepared } from '../apply/step-runner.ts';
import { keep, unregister } from '../apply/stock-cluster.ts';
import { kornakctl } from '../observe/live-cluster.ts';
import { column } from '../observe/node-access.ts';
import {
  ADOPTION_FILE,
  type AdoptionRecord,
  handedOverMark,
  icuCommand,
  KEPT,
  type Needs,
  type OldNode,
} from '../plan/adopt-steps.ts';
import { defineCall } from '../remote/call.ts';
import { asPostgres, runCommand } from '../remote/on-host.ts';
import { SERVICES } from '../remote/services.ts';
import { PATHS, UNIT_DIR, UNITS } from '../render/layout.ts';
import { convertFiles, INTERIM_MARK, isSameFile, keepAndReplace } from './convert-files.ts';
import { serverSql, type Target } from './old-server.ts';

const SETTINGS_SQL = 'SELECT ARRAY[name, setting] FROM pg_file_settings WHERE setting IS NOT NULL ORDER BY seqno';

export const CHECK_NEEDS = defineCall({
  name: 'check what the database needs',
  user: 'postgres',
  async run({ version, icu, ...needs }: Needs & Pick<Target, 'version'>, { deadline }) {
    const problems: string[] = [];
    const check = (path: string, mode: number, problem: string) =>
      access(path, mode).catch(() => problems.push(problem));
    if ((await runCommand(icuCommand(version), deadline)) !== icu)
      problems.push(
        `PostgreSQL does not use ICU ${icu} as the primary does, so indexes could give wrong results; install the same build`,
      );
    for (const path of needs.files)
      await check(path, constants.R_OK, `postgres cannot read ${path}; copy it, or add its package to adopt.packages`);
    for (const path of needs.directories)
      await check(path, constants.W_OK, `postgres cannot write to ${path}; create that directory`);
    if (problems.length > 0) throw new Error(problems.join('\n'));
    for (const path of needs.emptyDirectories)
      if ((await readdir(path)).length > 0)
        throw new Error(`${path} is not empty, so the tablespace cannot be cloned; give this node an empty directory`);
  },
});

export const BEGIN_ADOPTION = defineCall({
  name: 'record the start of the adoption',
  changes: true,
  async run({ systemId, record }: Target & { readonly record: AdoptionRecord }) {
    // The mark may be left from an adoption that was undone by hand.
    if (!(await exists(PATHS.manifest))) await removeFile(handedOverMark(systemId));
    await writePublic(PATHS.adoption, ADOPTION_FILE.text(record));
  },
});

export const STOP_OLD_AGENT = defineCall({
  name: 'stop the old agent',
  changes: true,
  async run(old: OldNode, { deadline }) {
    const { agentUnit = UNITS.agent } = old;
    await disarm(old, deadline);
    await runCommand(`${SERVICES.disable(agentUnit)}; ${SERVICES.stop(agentUnit)}`, deadline);
  },
});

interface HandOver extends Target {
  readonly old: OldNode;
  /** Written again until the agent has accepted the server, because the cluster file may have been corrected. */
  readonly config: JsonRecord | undefined;
  readonly startCommand: string;
}

export const HAND_OVER = defineCall({
  name: 'hand the server over',
  changes: true,
  async run({ old, config, startCommand, ...target }: HandOver, { deadline }) {
    const { dataDir, systemId } = target;
    const isConverted = await exists(handedOverMark(systemId));
    await asPostgres(async () => {
      if (String((await readFile(`${dataDir}/global/pg_control`)).readBigUInt64LE()) !== systemId)
        throw new Error(`${dataDir} has another system identifier`);
      if (!isConverted) await convertFiles(old.files, target, await column(serverSql(target), SETTINGS_SQL));
    });
    await writePublic(handedOverMark(systemId), '');
    await asPostgres(async () => {
      if (config === undefined || !(await readFile(`${dataDir}/postgresql.conf`)).includes(INTERIM_MARK)) return;
      await keep(`${dataDir}/${DYNAMIC_FILE}`);
      await writeSharedConfig({ dataDir, runAs: undefined }, config);
    });
    await disarm(old, deadline);
    await runCommand(startCommand, deadline);
  },
});

export const RESTART_IN_PLACE = defineCall({
  name: 'restart PostgreSQL',
  changes: true,
  limitMs: STOP_MS,
  run({ args, prepares }: { readonly args: readonly string[]; readonly prepares: boolean }, { deadline }) {
    const command = kornakctl('restart', ...args, '--force');
    return runCommand(prepares ? command : unprepared(command), deadline);
  },
});

/** The old units have ended with their main processes, so none is stopped. */
export const RETIRE_OLD = defineCall({
  name: 'retire the old service',
  changes: true,
  async run({ old, ...target }: Target & { readonly old: OldNode }, { deadline }) {
    await asPostgres(async () => {
      const [path = ''] = await column(serverSql(target), 'SHOW config_file');
      if (!(await isSameFile(path, `${target.dataDir}/postgresql.conf`)))
        throw new Error('PostgreSQL still reads its old files');
    });
    for (const unit of old.units)
      if ((await runCommand(SERVICES.mainPid(unit), deadline)) !== '0') throw new Error(`${unit} is still running`);
    if (old.debianCluster !== '') await unregister(old.debianCluster, deadline);
    await asPostgres(async () => {
      for (const path of Object.values(old.files))
        if ((await exists(path + KEPT)) && !(await isSameFile(dirname(path), target.dataDir))) await removeFile(path);
    });
  },
});

/**
 * When a unit's main process exits, systemd runs its ExecStop, which would stop the server that Kornak has just
 * started. A mask would also discard KillMode=process while the unit runs. This drop-in avoids both, and keeps the unit
 * from starting again.
 */
async function disarm({ units, agentUnit, debianCluster }: OldNode, deadline: Deadline): Promise<void> {
  for (const unit of units) {
    const path = `${UNIT_DIR}/${unit}.d/zz-kornak-adopted.conf`;
    const lines = [
      `# ${UNITS.agent} manages this server now. Written by "kornakctl setup".`,
      '[Unit]',
      `ConditionPathExists=!${path}`,
      '[Service]',
      'ExecStop=',
      'ExecStopPost=',
      'Restart=no',
      'KillMode=process',
      'RuntimeDirectoryPreserve=yes',
      ...(unit === agentUnit ? [] : ['KillSignal=SIGINT']),
    ];
    await writePublic(path, `${lines.join('\n')}\n`);
  }
  if (debianCluster !== '')
    await asPostgres(() => keepAndReplace(`/etc/postgresql/${debianCluster}/start.conf`, 'disabled\n', 0o644));
  await runCommand([SERVICES.rereadUnits, ...units.map(SERVICES.disable)].join('\n'), deadline);
}

async function writePublic(path: string, text: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await replaceFile({ path, mode: 0o644, owner: undefined }, text);
}
