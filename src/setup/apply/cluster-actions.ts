// Changes of the running cluster, made with kornakctl on one of its nodes.
import { yamlBlock } from '../../config/yaml/yaml-text.ts';
import type { JsonRecord } from '../../core/model/json-record.ts';
import { slotNameOf } from '../../core/layout/slot-name.ts';
import { literal } from '../../postgres/sql/sql-connection.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import { hostsWith } from '../cluster-file/cluster-spec.ts';
import { isReady, isServing, leaderOf, type MemberState } from '../observe/facts.ts';
import { parseSections, sectionsScript } from '../observe/host-facts.ts';
import { kornakctl, LIST_MEMBERS, parseMemberStates, psqlOnPrimary } from '../observe/live-cluster.ts';
import { SERVICES } from '../remote/services.ts';
import { printText } from '../remote/shell.ts';
import { binDir, UNITS } from '../render/layout.ts';
import { stopScript } from './host-actions.ts';
import type { StepRunner } from './step-runner.ts';
import { isListedAsLastResort } from '../../client/members/trouble.ts';

const STALLED_MS = 300_000;
const HANDOVER_MS = 120_000;
/** It includes rebuilding the statistics. */
const UPGRADE_MS = 48 * 3_600_000;
const NOTICED_MS = 20_000;
/** A shutdown checkpoint can take an hour. */
export const STOP_MS = 3_800_000;

async function readMembers(runner: StepRunner): Promise<readonly MemberState[]> {
  return parseMemberStates((await runner.try(LIST_MEMBERS)).stdout) ?? [];
}

/** A clone or a recovery may take hours, so the time limit counts from the last change in the data directory. */
export function waitMember(runner: StepRunner): Promise<void> {
  const { fixed } = runner.context;
  const dir = shellQuote(fixed['postgresql.data_dir']);
  // As root, each probe would log a failed peer authentication.
  const pgIsReady = `runuser -u postgres -- ${binDir(fixed['postgresql.version'])}/pg_isready -q -h /var/run/postgresql -p ${fixed['postgresql.port']} -U postgres`;
  const script = sectionsScript({
    members: `${pgIsReady} && ${LIST_MEMBERS}`,
    unit: SERVICES.activeState(UNITS.agent),
    progress: `${pgIsReady} || { du -sk ${dir}; stat -c %Y ${dir}/global/pg_control; }`,
  });
  const check = async () => {
    const section = parseSections((await runner.try(script)).stdout);
    const member = parseMemberStates(section('members'))?.find(({ name }) => name === runner.host.name);
    if (section('unit') === 'failed') await runner.fail('the agent has exited', UNITS.agent);
    if (member !== undefined && isReady(member) && section('unit') === 'active') return undefined;
    return {
      why: member === undefined ? 'it is not a running member' : `its state is "${member.state}"`,
      progress: section('progress'),
    };
  };
  return runner.until(STALLED_MS, check, UNITS.agent);
}

/** An attempt can pause all clients, so each candidate gets one, and another only if it has become synchronous since. */
export function switchover(runner: StepRunner, candidates: readonly string[]): Promise<void> {
  const { name } = runner.host;
  const tried = new Set<string>();
  const keyOf = (member: MemberState): string => `${member.name} ${member.role}`;
  let last: { readonly why: string; readonly atMs: number } | undefined;
  return runner.until(HANDOVER_MS, async () => {
    const members = await readMembers(runner);
    const leader = leaderOf(members);
    if (leader?.name !== name) return leader === undefined ? 'the cluster has no primary' : undefined;
    const serving = members.filter((member) => candidates.includes(member.name) && isServing(member));
    const matching = serving.filter((member) => !isListedAsLastResort(member));
    const streaming = matching.length > 0 ? matching : serving;
    const synchronous = streaming.filter(({ role }) => role.endsWith(' Standby'));
    const choices = synchronous.length > 0 ? synchronous : streaming;
    const candidate = choices.find((member) => !tried.has(keyOf(member)));
    if (candidate !== undefined) {
      tried.add(keyOf(candidate));
      const { why } = await runner.try(
        kornakctl('switchover', '--leader', name, '--candidate', candidate.name, '--force'),
      );
      last = { why, atMs: performance.now() };
      return why;
    }
    if (last === undefined) return `none of ${candidates.join(', ')} is streaming`;
    const mayBecomeSynchronous = synchronous.length === 0 && performance.now() - last.atMs < NOTICED_MS;
    return mayBecomeSynchronous ? last.why : runner.fail(last.why);
  });
}

export async function leaveCluster(runner: StepRunner): Promise<void> {
  const { fixed } = runner.context;
  await runner.until(HANDOVER_MS, async () => {
    const leader = leaderOf(await readMembers(runner));
    if (leader?.name === runner.host.name) await runner.fail('it has become the primary since the plan was made');
    return leader === undefined ? 'no other node is the primary' : undefined;
  });
  // PostgreSQL outlives an agent that has crashed.
  const control = `runuser -u postgres -- ${binDir(fixed['postgresql.version'])}/pg_ctl -D ${shellQuote(fixed['postgresql.data_dir'])}`;
  await runner.change(
    `${stopScript(UNITS.agent)}\nif ${control} status; then ${control} stop -m fast -t 3600; fi`,
    STOP_MS,
    UNITS.agent,
  );
}

function patchScript(patch: JsonRecord): string {
  return `${printText(yamlBlock(patch))} | ${kornakctl('edit-config', '--apply', '-', '--force', '--quiet')}`;
}

export async function editConfig(runner: StepRunner, patch: JsonRecord): Promise<void> {
  await runner.change(patchScript(patch));
}

/**
 * The slot of a removed node would retain WAL until member_slots_ttl has passed. One script lowers and restores that setting, and
 * writes to a file, so that it finishes even if the connection is lost.
 */
export async function dropSlots(runner: StepRunner, names: readonly string[], slotsTtl: unknown): Promise<void> {
  const { nodes, fixed, spec } = runner.context;
  const expected = hostsWith('database', spec.hosts).map(({ name }) => name);
  await runner.until(HANDOVER_MS, async () => {
    const members = await readMembers(runner);
    const listed = members.find(({ name }) => names.includes(name));
    if (listed !== undefined) return `the member key of ${listed.name} has not expired`;
    const ready = members.filter(isReady).map(({ name }) => name);
    const absent = expected.filter((name) => !ready.includes(name));
    return absent.length === 0 ? undefined : `${absent.join(', ')} would lose a slot too, and is not streaming`;
  });
  const slots = names.map((name) => literal(slotNameOf(name))).join(', ');
  const count = `${psqlOnPrimary(nodes, fixed)} -c ${shellQuote(`SELECT count(*) FROM pg_replication_slots WHERE slot_name IN (${slots})`)}`;
  await runner.change(`log=$(mktemp)
  (
    trap ${shellQuote(`${patchScript({ member_slots_ttl: slotsTtl ?? null })} || exit 1`)} EXIT
    ${patchScript({ member_slots_ttl: 0 })} || exit
    for _ in $(seq 30); do [ "$(${count})" != 0 ] || break; sleep 1; done
  ) >"$log" 2>&1 || { cat "$log" >&2; exit 1; }
  rm "$log"`);
}

/** A router that was stopped has unregistered itself, and then this fails harmlessly. */
export async function forgetProxy(runner: StepRunner, name: string): Promise<void> {
  await runner.try(kornakctl('routing', 'forget', name));
}

/** The members refuse until they have seen the node stop. A stale alert is no reason to leave the removal unfinished. */
export async function forgetMember(runner: StepRunner, name: string): Promise<void> {
  const forget = kornakctl('alerts', 'forget', name);
  const { isOk, why } = await runner.try(`for _ in 1 2 3 4; do ${forget} 2>&1 && exit; sleep 2; done; ${forget}`);
  if (!isOk) runner.context.warn(`if an alert names ${name}, run "kornakctl alerts forget ${name}" on a node: ${why}`);
}

export async function rollingRestart(runner: StepRunner, parameters: readonly string[]): Promise<void> {
  // A parameter may turn out to need no restart, so the wait for the members to notice it ends without an error.
  const endMs = performance.now() + (parameters.length === 0 ? 0 : NOTICED_MS);
  let members: readonly MemberState[] = [];
  await runner.until(HANDOVER_MS, async () => {
    members = await readMembers(runner);
    const isNoticed = members.every(({ hasPendingRestart }) => hasPendingRestart) || performance.now() > endMs;
    if (members.length === 0) return 'etcd does not answer';
    return isNoticed ? undefined : 'waiting until the members have read the new settings';
  });
  if (!members.some(({ hasPendingRestart }) => hasPendingRestart)) return;
  await runner.change(
    kornakctl('restart', runner.context.spec.name, '--rolling', '--pending', '--force'),
    STOP_MS * members.length,
  );
}

/** A refusal lists every problem, and success what is left to do, so neither is shortened. */
export async function majorUpgrade(runner: StepRunner, to: number): Promise<void> {
  const flags = runner.context.spec.postgres.allowsUnknownVersion ? ['--allow-unknown-version'] : [];
  const { isOk, stdout, why } = await runner.try(
    `{ errors=$(${kornakctl('upgrade', '--to', String(to), '--force', ...flags)} 2>&1 >&3) || { echo "$errors"; exit 1; }; } 3>&1`,
    UPGRADE_MS,
  );
  if (isOk) runner.context.show?.(stdout.trim());
  else await runner.fail(stdout.trim() || why);
}
