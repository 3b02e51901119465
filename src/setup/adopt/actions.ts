// Carries out the steps of an adoption. Each checks again what it depends on, because the plan may be hours old.
import { yamlBlock } from '../../config/yaml/yaml-text.ts';
import { isList, recordFromJson } from '../../core/layout/fields.ts';
import { slotNameOf } from '../../core/basics/slot-name.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { isTableSyncSlot } from '../../core/model/logical-slot.ts';
import { ADOPT_ERRORS } from '../../errors/features/adopt.ts';
import { roleStatements } from '../../postgres/jobs/bootstrap/create-roles.ts';
import { DYNAMIC_FILE } from '../../postgres/access/conf/shared-config-file.ts';
import { scramVerifier } from '../../postgres/access/sql/password-verifier.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellCommand, shellQuote } from '../../system/shell-quote.ts';
import { whyNotMember } from '../apply/cluster-actions.ts';
import { startScript } from '../apply/host-actions.ts';
import type { Executors, StepRunner } from '../apply/step-runner.ts';
import { type Host, hostLabel, hostsWith, SYSTEM_ROLES } from '../cluster-file/cluster-spec.ts';
import { kornakctl, READ_STATUS } from '../observe/live-cluster.ts';
import { type AdoptAction, KEPT, type OldNode } from '../plan/adopt-steps.ts';
import { tryCall, valueOf } from '../remote/call-host.ts';
import { printText } from '../remote/shell.ts';
import { clientUrl, PATHS, stateDirOf, UNITS } from '../render/layout.ts';
import { secretLine } from '../render/secrets.ts';
import { INTERIM_MARK } from './convert-files.ts';
import { BEGIN_ADOPTION, CHECK_NEEDS, HAND_OVER, RESTART_IN_PLACE, RETIRE_OLD, STOP_OLD_AGENT } from './hand-over.ts';
import { findPostmasters, inspectServer, textAt } from './inspect.ts';
import { AWAIT_ARCHIVING, CREATE_ROLES, QUERY_SERVER, SWITCH_AND_RETURN, type Target } from './old-server.ts';

const AGENT_MS = 120_000;
const SLOTS_MS = 600_000;
const SLOTS_SQL = 'SELECT slot_name FROM pg_replication_slots WHERE NOT temporary';

export const ADOPT_EXECUTORS: Executors<AdoptAction> = {
  checkNeeds: (runner, { needs }) => runner.call(CHECK_NEEDS, { ...needs, version: targetOf(runner).version }),
  beginAdoption: (runner, { record }) => runner.call(BEGIN_ADOPTION, { ...targetOf(runner), record }),
  checkEtcdIsFree,
  checkSlots: (runner, { names }) => checkSlots(runner, names),
  systemRoles,
  startMigration,
  pauseCluster: (runner, { configPath, patch }) => pauseCluster(runner, configPath, patch),
  stopOldAgent: (runner, { old }) => stopOldAgent(runner, old),
  keepFiles: (runner, { paths }) =>
    runner.change(paths.map((path) => shellCommand('mv', '-T', '--backup=numbered', path, path + KEPT)).join('\n')),
  takeOver: (runner, { old, config }) => takeOver(runner, old, config),
  resumeCluster: (runner, { changesStore }) => resumeCluster(runner, changesStore),
  restartInPlace: (runner, { isPrimary }) => {
    const role = isPrimary ? [] : ['--role', 'replica'];
    const { spec, prepares = true } = runner.context;
    return runner.call(RESTART_IN_PLACE, { args: [spec.name, runner.host.name, ...role], prepares }, UNITS.agent);
  },
  waitSlots: (runner, { candidate }) => waitSlots(runner, candidate),
  switchAndReturn: async (runner, { candidate }) => {
    if (candidate !== undefined) await checkAllLogged(runner);
    const { prepares = true } = runner.context;
    await runner.call(
      SWITCH_AND_RETURN,
      { ...targetOf(runner), name: runner.host.name, candidate, prepares },
      UNITS.agent,
    );
  },
  waitArchive,
  retireOld: (runner, { old }) => runner.call(RETIRE_OLD, { ...targetOf(runner), old }),
  endAdoption: (runner) => runner.change(`rm -f ${PATHS.adoption}`),
};

function targetOf({ context: { fixed, spec, secrets } }: StepRunner): Target {
  if (spec.adopt === undefined) throw new Error('only a cluster file with an adopt section has these steps');
  const { 'postgresql.data_dir': dataDir, 'postgresql.version': version, 'postgresql.port': port } = fixed;
  const stateDir = textAt(spec.adopt.member, 'kornak.state_dir') ?? stateDirOf(dataDir);
  const password = secretLine(secrets, 'superuser.password');
  return { dataDir, stateDir, version, port, password, systemId: spec.adopt.systemId };
}

function select(runner: StepRunner, query: string): Promise<readonly string[]> {
  return runner.call(QUERY_SERVER, { ...targetOf(runner), query });
}

/** An agent would fence this server if etcd had a cluster with its system identifier, as it has for a copy of a member. */
async function checkEtcdIsFree(runner: StepRunner): Promise<void> {
  const { isAbsent, why } = await runner.call(READ_STATUS, {});
  if (isAbsent === true) return;
  if (why !== undefined) await runner.fail(why);
  throw new Refusal(ADOPT_ERRORS.etcdOccupied({ cluster: runner.context.spec.name, host: hostLabel(runner.host) }));
}

/** The agent would drop a slot that the plan does not know, and create one again that has been dropped. */
async function checkSlots(runner: StepRunner, planned: readonly string[]): Promise<void> {
  const found = await select(runner, SLOTS_SQL);
  const changed = [...planned, ...found].filter(
    (name) => planned.includes(name) !== found.includes(name) && !isTableSyncSlot(name),
  );
  if (changed.length > 0)
    await runner.fail(`these slots were created or dropped after the plan was made: ${changed.join(', ')}`);
}

function systemRoles(runner: StepRunner): Promise<void> {
  const { superuser, replication, rewind } = SYSTEM_ROLES;
  const logins = {
    superuser: { username: superuser },
    replication: { username: replication },
    rewind: { username: rewind },
  };
  const passwords = Object.entries(SYSTEM_ROLES).map(
    ([key, role]) => `DO $kornak$ BEGIN IF rolpassword IS NULL FROM pg_authid WHERE rolname = '${role}' THEN
      ALTER ROLE ${role} PASSWORD '${scramVerifier(secretLine(runner.context.secrets, `${key}.password`))}'; END IF; END $kornak$`,
  );
  // A hardened server has revoked this from PUBLIC. Clones and pg_rewind need it.
  const connect = `GRANT CONNECT ON DATABASE postgres TO ${replication}, ${rewind}`;
  const statements = [...roleStatements(logins, 'all'), ...passwords, connect];
  return runner.call(CREATE_ROLES, { ...targetOf(runner), statements });
}

/** The new file has the credentials for both sides. The empty section stands for Patroni's store. Its certificates are from another CA. */
function startMigration(runner: StepRunner): Promise<string> {
  const { existingEtcd, hosts } = runner.context.spec;
  const endpoints = existingEtcd?.hosts ?? hostsWith('etcd', hosts).map(({ address }) => clientUrl(address));
  return runner.change(
    `file=$(mktemp --suffix=.yml); trap 'rm "$file"' EXIT
    { cat ${PATHS.member}; echo 'etcd: {}'; } > "$file"
    kornakctl -c "$file" --insecure migrate start --etcd3 ${shellQuote(endpoints.join(','))} --force`,
    SLOTS_MS,
  );
}

/** The primary must not have moved since the plan was made. */
async function pauseCluster(runner: StepRunner, configPath: string, patch: JsonRecord): Promise<void> {
  const edit = `runuser -u postgres -- kornakctl -c ${shellQuote(configPath)} --strict-exit edit-config --apply - --force --quiet`;
  await runner.change(`${printText(yamlBlock({ ...patch, pause: true }))} | ${edit}`, SLOTS_MS);
  await waitPaused(runner);
  const [inRecovery] = await select(runner, 'SELECT pg_is_in_recovery()::text');
  if (inRecovery !== 'false') await runner.fail('it is no longer the primary');
}

/** The agent saves the configuration that its HA loop uses. Unless that has the pause, stopping the agent would stop PostgreSQL. */
function waitPaused(runner: StepRunner): Promise<void> {
  return runner.until(AGENT_MS, async () => {
    const { stdout } = await runner.try(`cat ${targetOf(runner).dataDir}/${DYNAMIC_FILE}`);
    return recordFromJson(stdout)?.['pause'] === true ? undefined : 'its agent is not paused';
  });
}

async function stopOldAgent(runner: StepRunner, old: OldNode): Promise<void> {
  await waitPaused(runner);
  await runner.call(STOP_OLD_AGENT, old, old.agentUnit ?? UNITS.agent);
}

/** On a primary, the agent writes its own postgresql.conf only when it holds the leader lock. */
async function takeOver(runner: StepRunner, old: OldNode, config: JsonRecord | undefined): Promise<void> {
  const target = targetOf(runner);
  await runner.call(HAND_OVER, { ...target, old, config, startCommand: startScript(UNITS.agent) });
  const isInterim = shellCommand('grep', '-qxF', INTERIM_MARK, `${target.dataDir}/postgresql.conf`);
  const check = async (): Promise<string | undefined> => {
    const isManaged = (await whyNotMember(runner)) === undefined && !(await runner.try(isInterim)).isOk;
    return isManaged ? undefined : 'the agent does not manage the server yet';
  };
  await runner.until(AGENT_MS, check, UNITS.agent);
}

/** The migration's record has Patroni's URLs, whose host names are not in the new certificates. */
async function resumeCluster(runner: StepRunner, changesStore: boolean): Promise<void> {
  const { config, why } = await runner.call(READ_STATUS, {});
  if (why !== undefined) await runner.fail(why);
  if (changesStore) await runner.change(kornakctl('--insecure', 'migrate', 'finish'));
  else if (config?.['pause'] === true) await runner.change(kornakctl('resume', '--wait'));
}

/** This reads the primary's slots again, so that a slot that was created during the clone counts too. */
async function waitSlots(runner: StepRunner, candidate: string): Promise<void> {
  const { nodes, shellFor } = runner.context;
  const slotsOn = async (host: Host): Promise<readonly string[]> =>
    valueOf(await tryCall({ host, shellFor }, QUERY_SERVER, { ...targetOf(runner), query: SLOTS_SQL })) ?? [];
  await runner.until(SLOTS_MS, async () => {
    const needed = (await select(runner, SLOTS_SQL)).filter(
      (slot) => !nodes.some(({ name }) => slotNameOf(name) === slot),
    );
    if (needed.length === 0) return undefined;
    const copies = (await Promise.all(nodes.filter(({ name }) => name === candidate).map(slotsOn))).flat();
    const byMember = recordFromJson((await runner.try(kornakctl('explain', '--json'))).stdout)?.['unready_slots'];
    const unready = isRecord(byMember) ? byMember[candidate] : undefined;
    const lacking = needed.filter((slot) => !copies.includes(slot) || !isList(unready) || unready.includes(slot));
    if (lacking.length === 0) return undefined;
    return `${lacking.join(', ')} has no usable copy; let its consumer advance, or set adopt.restart to in-place`;
  });
}

/** Doctor reports a lasting failure. */
async function waitArchive(runner: StepRunner): Promise<void> {
  if ((await runner.call(AWAIT_ARCHIVING, targetOf(runner))) === undefined)
    runner.context.warn('WAL archiving does not work yet; "kornakctl backup status" shows why');
}

async function checkAllLogged(runner: StepRunner): Promise<void> {
  const { shellFor, secrets } = runner.context;
  const place = { host: runner.host, shellFor };
  const postmaster = (await findPostmasters(place)).find(({ dataDir }) => dataDir === targetOf(runner).dataDir);
  if (postmaster === undefined) await runner.fail('PostgreSQL is not running', UNITS.agent);
  else if ((await inspectServer(place, postmaster, secretLine(secrets, 'superuser.password'))).hasUnloggedTables)
    await runner.fail('it now has unlogged tables, which a switchover would empty; the next plan restarts it in place');
}
