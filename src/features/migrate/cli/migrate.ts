// The `migrate` commands. They open etcd themselves, because Patroni's file has no etcd3 section.
import { readFile, stat } from 'node:fs/promises';
import { apiClient } from '../../../api/client.ts';
import { type CtlOptions, decodeCtlConfig, readCtlDocument } from '../../../client/ctl-config.ts';
import { operatorIdentity, operatorOrigin } from '../../../client/operator-identity.ts';
import { Operations } from '../../../client/record/operations.ts';
import { OTHER_STORES } from '../../../config/review/review-stores.ts';
import type { ConfigDocument } from '../../../config/sources/config-document.ts';
import { keysFor } from '../../../core/layout/keys.ts';
import { oneLine } from '../../../core/basics/one-line.ts';
import type { GlobalOptions } from '../../../ctl/command-definition.ts';
import { confirmPlan, endDryRun } from '../../../ctl/confirm-plan.ts';
import type { Terminal } from '../../../ctl/terminal/terminal.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { MIGRATE_ERRORS } from '../../../errors/features/migrate.ts';
import { etcdOptionsOf } from '../../../store/etcd-access.ts';
import { EtcdStore } from '../../../store/etcd-store.ts';
import { decodeText } from '../../../system/decode-text.ts';
import { PROCESS_CLOCK } from '../../../system/process-clock.ts';
import { Refusal } from '../../../system/refusal.ts';
import { systemAuthorities } from '../../../system/trust-store.ts';
import type { MigrationAccess } from '../access.ts';
import { finishObstacle, remainingStep, roleOf } from '../checks.ts';
import { abortMigration, checkAbort, checkFinish, finishMigration, readMigration } from '../end.ts';
import { convertFile, convertSettings, droppedSettings, oldStoreOf, reviewSettings } from '../member-file.ts';
import { planStart, runStart, type StartPlan } from '../start.ts';
import type { StepFlags } from '../commands.ts';

type MigrateFlags = GlobalOptions & StepFlags;

interface Settings {
  readonly options: CtlOptions;
  readonly original: ConfigDocument;
  readonly converted: ConfigDocument;
}

const CHECKS_REMINDER = 'If the health checks of HAProxy are still suspended, resume them now with "enable health".';

export const STEPS = { start, config: printFile, status, finish, abort };

async function readSettings({ configFile, insecure, etcd3 }: MigrateFlags): Promise<Settings> {
  const options = { configFile, dcsUrl: undefined, isInsecure: insecure === true };
  const { document } = await readCtlDocument(options, process.env);
  return { options, original: document, converted: { ...document, map: convertSettings(document.map, etcd3) } };
}

async function open(
  { options, converted }: Settings,
  terminal: Terminal,
): Promise<MigrationAccess & { readonly apiUrl: string }> {
  const config = decodeCtlConfig({ document: converted, findings: [] }, options, (line) =>
    terminal.talk(`Warning: ${line}`),
  );
  const { scope, apiUrl, namespace, etcd } = config;
  if (scope === undefined || apiUrl === undefined)
    throw new Refusal(MIGRATE_ERRORS.unusableFile({ detail: "it needs a member's scope and restapi.listen" }));
  const etcdOptions = await etcdOptionsOf(etcd, PROCESS_CLOCK, systemAuthorities);
  if (etcdOptions.endpoints.length === 0) throw new Refusal(MIGRATE_ERRORS.noEtcd({ fault: 'missing' }));
  const callApi = apiClient({ ...config, userAgent: operatorIdentity() });
  const keys = keysFor(namespace, scope);
  const store = new EtcdStore(etcdOptions);
  const operations = new Operations(store, keys, PROCESS_CLOCK, operatorOrigin());
  return { scope, apiUrl, callApi, keys, store, operations, observer: terminal };
}

function warnOfDropped({ original, converted }: Settings, terminal: Terminal): void {
  for (const line of droppedSettings(original.map, converted.map)) terminal.talk(`Warning: ${line}`);
}

async function start(flags: MigrateFlags, terminal: Terminal): Promise<void> {
  const settings = await readSettings(flags);
  const store = oldStoreOf(settings.original.map);
  const findings = reviewSettings(settings.converted);
  warnOfDropped(settings, terminal);
  const access = await open(settings, terminal);
  const plan = await planStart(access, access.apiUrl, settings.converted.map);
  const lines = planLines(access, { ...plan, differences: [...plan.differences, ...findings] }, store);
  const question = 'Pause Patroni and start the migration?';
  const declined = CTL_ERRORS.declined({ action: 'migration' });
  if (!(await confirmPlan({ lines, question, declined }, flags, terminal))) return;
  const { leader } = await runStart(access, plan);
  terminal.out('Patroni is paused on every member, and etcd v3 is ready. Next:');
  terminal.out('  1. On every member, save the output of "kornakctl migrate config" as /etc/kornak/kornak.yml.');
  terminal.out('  2. If you use HAProxy, suspend its checks with "disable health".');
  terminal.out(
    `  3. Run "systemctl disable --now patroni && systemctl mask patroni" on every member, last on ${leader}.`,
  );
  terminal.out(`  4. Run "systemctl enable --now kornak" on every member, first on ${leader}.`);
  terminal.out('  5. When "kornakctl migrate status" shows nothing to do, resume the checks with "enable health".');
  terminal.out('  6. Run "kornakctl migrate finish".');
}

function planLines(
  { scope, keys }: MigrationAccess,
  { migration, differences }: StartPlan,
  store: string,
): readonly string[] {
  const members = Object.keys(migration.members).map((name) =>
    name === migration.leader ? `${name} (primary)` : name,
  );
  return [
    `Plan: move cluster ${scope} from ${OTHER_STORES[store]} to etcd v3`,
    `  Members: ${oneLine(members.join(', '))}`,
    '  1. Pause Patroni. There is no failover until "migrate finish" or "migrate abort".',
    `  2. Copy the configuration, the history and system identifier ${migration.systemId} to ${keys.prefix}.`,
    '',
    'Settings that will behave differently (see also docs/reference/patroni-differences.md):',
    ...differences.map((line) => `  - ${line}`),
    '',
    'Check before you stop Patroni:',
    '  - vip-manager, confd, consul-template and patronictl keep reading the old store, where the leader key will expire.',
    "  - A member's health checks fail until Kornak starts there, so HAProxy can close its sessions. To prevent that, run for each server:",
    '      echo "disable health BACKEND/SERVER" | socat - /run/haproxy/admin.sock',
    '    Undo it with "enable health" before "migrate finish" or "migrate abort", or HAProxy will not follow a failover.',
    ...(store === 'consul'
      ? [
          '  - Consul\'s DNS follows Kornak only with kornak.consul.register_service, which "migrate config" carries over.',
          '    It omits a member whose check fails, so start Kornak on the primary right after stopping Patroni there.',
        ]
      : []),
    ...(store === 'kubernetes' ? ['  - Kornak does not update Kubernetes labels or endpoints.'] : []),
    "  - Patroni's unit needs KillMode=process, or stopping it also stops PostgreSQL.",
    '',
  ];
}

async function printFile(flags: MigrateFlags, terminal: Terminal): Promise<void> {
  const { configFile, etcd3 = '' } = flags;
  const settings = await readSettings(flags);
  if (configFile === undefined || !(await stat(configFile)).isFile())
    throw new Refusal(
      MIGRATE_ERRORS.unusableFile({ detail: "-c must name the one file that has the old store's section" }),
    );
  const text = convertFile(decodeText(await readFile(configFile), configFile), configFile, etcd3);
  warnOfDropped(settings, terminal);
  for (const line of reviewSettings(settings.converted)) terminal.talk(`Warning: ${line}`);
  terminal.out(text.replace(/\n$/, ''));
}

async function status(flags: MigrateFlags, terminal: Terminal): Promise<void> {
  const access = await open(await readSettings(flags), terminal);
  const state = await readMigration(access);
  const { phase, leader } = state.migration;
  const obstacle = finishObstacle(state);
  const members = state.members.map((member) => ({
    name: member.name,
    agent: member.agent ?? null,
    role: roleOf(member) ?? null,
    remaining: remainingStep(state, member) ?? null,
  }));
  if (flags.json === true) return terminal.out(JSON.stringify({ phase, leader, members, obstacle: obstacle ?? null }));
  terminal.out(`Migration of ${access.scope}: ${phase} (primary at the start: ${leader})`);
  for (const { name, agent, remaining } of members)
    terminal.out(`  ${name} (${agent ?? 'no answer'}): ${remaining ?? 'nothing to do'}`);
  if (obstacle !== undefined) terminal.out(`${obstacle.code}: ${obstacle.message}\n  hint: ${obstacle.hint}`);
  else if (phase === 'moving') terminal.out('Next, run "kornakctl migrate finish".');
}

async function finish(flags: MigrateFlags, terminal: Terminal): Promise<void> {
  const access = await open(await readSettings(flags), terminal);
  if (flags.dryRun === true) {
    const { phase } = (await checkFinish(access, flags.without)).migration;
    endDryRun(
      terminal,
      phase === 'finished'
        ? 'only wait until automatic failover is on; the migration has finished'
        : 'finish the migration, and turn automatic failover on',
    );
    return;
  }
  await finishMigration(access, flags.without);
  terminal.out('The migration has finished, and automatic failover is on.');
  terminal.out('Leave the old store paused, and keep Patroni masked on every member.');
  terminal.out(CHECKS_REMINDER);
}

async function abort(flags: MigrateFlags, terminal: Terminal): Promise<void> {
  const access = await open(await readSettings(flags), terminal);
  if (flags.dryRun === true) {
    const { migration } = await checkAbort(access, flags.without);
    const action = `abort the migration, and ${migration.wasPaused ? 'leave Patroni paused' : 'resume Patroni'}`;
    endDryRun(terminal, migration.phase === 'aborted' ? 'change nothing; the migration was aborted' : action);
    return;
  }
  const { wasPaused } = await abortMigration(access, flags.without);
  terminal.out(`The migration was aborted. Patroni ${wasPaused ? 'stays paused, as it was before' : 'was resumed'}.`);
  terminal.out(CHECKS_REMINDER);
}
