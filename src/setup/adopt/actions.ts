// Carries out the steps of an adoption. Each checks again what it depends on, because the plan may be hours old.
import { PARENT_VARIABLE } from '../../client/operator-identity.ts';
import { yamlBlock } from '../../config/yaml/yaml-text.ts';
import { isList, recordFromJson } from '../../core/layout/fields.ts';
import { slotNameOf } from '../../core/layout/slot-name.ts';
import { isRecord, type JsonRecord } from '../../core/model/json-record.ts';
import { isTableSyncSlot } from '../../core/model/logical-slot.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { ADOPT_ERRORS } from '../../errors/features/adopt.ts';
import { scramVerifier } from '../../postgres/sql/password-verifier.ts';
import { roleStatements } from '../../postgres/bootstrap/create-roles.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellCommand, shellQuote } from '../../system/shell-quote.ts';
import { STOP_MS } from '../apply/cluster-actions.ts';
import { writeScript } from '../apply/host-actions.ts';
import type { StepRunner } from '../apply/step-runner.ts';
import { type Host, hostLabel, hostsWith, SYSTEM_ROLES } from '../cluster-file/cluster-spec.ts';
import { secretLine } from '../render/secrets.ts';
import { clientUrl, CONFIG_DIR, PATHS, stateDirOf, UNITS } from '../render/layout.ts';
import { isReady } from '../observe/facts.ts';
import { linesOf, parseSections, sectionsScript } from '../observe/host-facts.ts';
import { kornakctl, LIST_MEMBERS, parseMemberStates } from '../observe/live-cluster.ts';
import { answerOf } from '../observe/observe.ts';
import { SERVICES } from '../remote/services.ts';
import { printText } from '../remote/shell.ts';
import { publicFile } from '../render/managed-file.ts';
import { findPostmasters, inspectServer, sqlFunction, textAt } from './inspect.ts';
import {
  detached,
  disarmScript,
  DYNAMIC_FILE,
  handOverScript,
  isInterim,
  moveStockScript,
  needsScript,
  retireScript,
  type Target,
} from './scripts.ts';
import { type AdoptAction, type AdoptionRecord, handedOverMark, KEPT, type OldNode } from '../plan/adopt-steps.ts';

type Executors = {
  readonly [Kind in AdoptAction['kind']]: (
    runner: StepRunner,
    action: AdoptAction & { readonly kind: Kind },
  ) => Promise<unknown>;
};

const AGENT_MS = 120_000;
const SLOTS_MS = 600_000;
const ARCHIVE_S = 90;
const RETURN = { waitS: 600, attempts: 5 };

export const ADOPT_EXECUTORS: Executors = {
  moveStockCluster: (runner) => runner.change(detached(moveStockScript(targetOf(runner)))),
  checkNeeds: (runner, { needs }) => runner.change(needsScript(needs, targetOf(runner).version)),
  beginAdoption: (runner, { record }) => begin(runner, record),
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
    const restart = kornakctl('restart', runner.context.spec.name, runner.host.name, ...role, '--force');
    return runner.change(detached(restart), STOP_MS, UNITS.agent);
  },
  waitSlots: (runner, { candidate }) => waitSlots(runner, candidate),
  switchAndReturn: async (runner, { candidate }) => {
    if (candidate !== undefined) await checkAllLogged(runner);
    await switchAndReturn(runner, candidate);
  },
  waitArchive,
  retireOld: (runner, { old }) => runner.change(withSql(runner, retireScript(old, targetOf(runner)))),
  endAdoption: (runner) => runner.change(`rm -f ${PATHS.adoption}`),
};

function targetOf({ context: { fixed, spec } }: StepRunner): Target {
  if (spec.adopt === undefined) throw new Error('only a cluster file with an adopt section has these steps');
  const { 'postgresql.data_dir': dataDir, 'postgresql.version': version, 'postgresql.port': port } = fixed;
  const stateDir = textAt(spec.adopt.member, 'kornak.state_dir') ?? stateDirOf(dataDir);
  return { dataDir, stateDir, version, port, systemId: spec.adopt.systemId };
}

function withSql(runner: StepRunner, script: string): string {
  return `${sqlFunction(targetOf(runner), secretLine(runner.context.secrets, 'superuser.password'))}\n${script}`;
}

/** The mark may be left from an adoption that was undone by hand. */
function begin(runner: StepRunner, record: AdoptionRecord): Promise<string> {
  return runner.change(`mkdir -p ${CONFIG_DIR}
    [ -e ${PATHS.manifest} ] || rm -f ${handedOverMark(targetOf(runner).systemId)}
    ${writeScript(publicFile(PATHS.adoption, `${JSON.stringify(record)}\n`))}`);
}

/** An agent would fence this server if etcd had a cluster with its system identifier, as it has for a copy of a member. */
async function checkEtcdIsFree(runner: StepRunner): Promise<void> {
  const { isOk, why } = await runner.try(LIST_MEMBERS);
  if (why.includes(CTL_ERRORS.noSuchCluster.code)) return;
  if (!isOk) await runner.fail(why);
  throw new Refusal(ADOPT_ERRORS.etcdOccupied({ cluster: runner.context.spec.name, host: hostLabel(runner.host) }));
}

function slotsScript(runner: StepRunner): string {
  return withSql(runner, `echo 'SELECT slot_name FROM pg_replication_slots WHERE NOT temporary' | sql`);
}

/** The agent would drop a slot that the plan does not know, and create one again that has been dropped. */
async function checkSlots(runner: StepRunner, planned: readonly string[]): Promise<void> {
  const found = linesOf(await runner.change(slotsScript(runner)));
  const changed = [...planned, ...found].filter(
    (name) => planned.includes(name) !== found.includes(name) && !isTableSyncSlot(name),
  );
  if (changed.length > 0)
    await runner.fail(`these slots were created or dropped after the plan was made: ${changed.join(', ')}`);
}

function systemRoles(runner: StepRunner): Promise<string> {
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
  const statements = [
    '\\set VERBOSITY terse\nBEGIN',
    ...roleStatements(logins, 'all'),
    ...passwords,
    connect,
    'COMMIT;',
  ];
  return runner.change(withSql(runner, `${printText(statements.join(';\n'))} | sql`));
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
  const { stdout } = await runner.try(withSql(runner, `echo 'SELECT pg_is_in_recovery()' | sql`));
  if (stdout.trim() !== 'f') await runner.fail('it is no longer the primary');
}

/** The agent saves the configuration that its HA loop uses. Unless that has the pause, stopping the agent would stop PostgreSQL. */
function waitPaused(runner: StepRunner): Promise<void> {
  return runner.until(AGENT_MS, async () => {
    const { stdout } = await runner.try(`cat ${targetOf(runner).dataDir}/${DYNAMIC_FILE}`);
    return recordFromJson(stdout)?.['pause'] === true ? undefined : 'its agent is not paused';
  });
}

async function stopOldAgent(runner: StepRunner, old: OldNode): Promise<void> {
  const { agentUnit = UNITS.agent } = old;
  await waitPaused(runner);
  const script = [disarmScript(old), SERVICES.disable(agentUnit), SERVICES.stop(agentUnit)].join('\n');
  await runner.change(detached(script), AGENT_MS, agentUnit);
}

/** On a primary, the agent writes its own postgresql.conf only when it holds the leader lock. */
async function takeOver(runner: StepRunner, old: OldNode, config: JsonRecord | undefined): Promise<void> {
  const target = targetOf(runner);
  await runner.change(detached(withSql(runner, handOverScript(old, target, config))));
  const state = sectionsScript({
    members: `! ${isInterim(target)} && ${LIST_MEMBERS}`,
    unit: SERVICES.activeState(UNITS.agent),
  });
  const check = async (): Promise<string | undefined> => {
    const section = parseSections((await runner.try(state)).stdout);
    if (section('unit') === 'failed') await runner.fail('the agent has exited', UNITS.agent);
    const member = parseMemberStates(section('members'))?.find(({ name }) => name === runner.host.name);
    return member !== undefined && isReady(member) ? undefined : 'the agent does not manage the server yet';
  };
  await runner.until(AGENT_MS, check, UNITS.agent);
}

/** The migration's record has Patroni's URLs, whose host names are not in the new certificates. */
function resumeCluster(runner: StepRunner, changesStore: boolean): Promise<string> {
  const resume = `config=$(${kornakctl('show-config')})
    if grep -q '^pause: true' <<< "$config"; then ${kornakctl('resume', '--wait')}; fi`;
  return runner.change(changesStore ? kornakctl('--insecure', 'migrate', 'finish') : resume);
}

/** This reads the primary's slots again, so that a slot that was created during the clone counts too. */
async function waitSlots(runner: StepRunner, candidate: string): Promise<void> {
  const { nodes, shellFor } = runner.context;
  const list = slotsScript(runner);
  const slotsOn = async (host: Host): Promise<readonly string[]> => linesOf(await answerOf(shellFor(host), list));
  await runner.until(SLOTS_MS, async () => {
    const needed = linesOf(await runner.change(list)).filter(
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

/** Archiving fails until the primary has created the stanza. Doctor reports a lasting failure. */
async function waitArchive(runner: StepRunner): Promise<void> {
  const works = `SELECT last_archived_time > coalesce(last_failed_time, '-infinity')
    OR NOT EXISTS (SELECT FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready') FROM pg_stat_archiver`;
  const script = `until [ "$(echo ${shellQuote(works)} | sql)" = t ]; do
      [ $SECONDS -lt ${ARCHIVE_S} ] || exit 1
      sleep 1
    done`;
  if (!(await runner.try(withSql(runner, script))).isOk)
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

/**
 * One script does both switchovers, so that an interrupted run does not leave the clients with a read-only server. This node keeps the
 * original slots meanwhile, so the way back waits for no copy.
 */
function switchAndReturn(runner: StepRunner, candidate: string | undefined): Promise<string> {
  const { name } = runner.host;
  // The run's operation ends with its connection, and a child of it would then be refused.
  const back = kornakctl('switchover', '--candidate', name, '--force');
  const script = `is() { [ "$(echo "SELECT $1" | sql 2>/dev/null)" = t ]; }
    away=0
    ${candidate === undefined ? '' : `${kornakctl('switchover', '--leader', name, '--candidate', candidate, '--force')} || away=1`}
    end=$((SECONDS + ${RETURN.waitS})); attempts=0
    until is 'NOT pg_is_in_recovery()'; do
      [ $SECONDS -lt $end ] && [ $attempts -lt ${RETURN.attempts} ] || { echo '${name} is not the primary, so its direct clients cannot write'; exit 1; }
      is "status = 'streaming' FROM pg_stat_wal_receiver" || { sleep 0.2; continue; }
      attempts=$((attempts + 1)); away=0
      ${back} || env -u ${PARENT_VARIABLE} ${back} || sleep $attempts
    done
    exit $away`;
  return runner.change(detached(withSql(runner, script)), 2 * STOP_MS, UNITS.agent);
}
