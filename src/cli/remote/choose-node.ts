// Finds the node that runs a command. Nothing has been started yet, so any number of hosts can be asked.
import { setTimeout } from 'node:timers/promises';
import { z } from 'zod';
import { recordFromJson } from '../../core/layout/fields.ts';
import { REMOTE_ERRORS } from '../../errors/ctl/remote.ts';
import { WINDOW_PATHS } from '../../features/health/facts/window.ts';
import { type ClusterSpec, type Host, hostLabel, hostsWith } from '../../setup/cluster-file/cluster-spec.ts';
import { RECORD_PATH } from '../../setup/observe/recovery-record.ts';
import type { ShellFor } from '../../setup/remote/connections.ts';
import type { ShellResult } from '../../setup/remote/shell.ts';
import { PATHS } from '../../setup/render/layout.ts';
import { Refusal } from '../../system/refusal.ts';
import { failureOf, nodeScript } from './node-script.ts';

const SURVEY_MS = 30_000;
/** How long the other hosts get once a node is usable. One of them may know that a recovery has left that node out. */
const GRACE_MS = 3_000;
const RECOVERY = z.object({ id: z.string(), lost: z.array(z.object({ address: z.string() })) });
const WINDOW = z.object({ report: z.object({ round: z.string() }), turn: z.object({}).optional() });

interface Answer {
  readonly host: Host;
  /** Why it cannot run the command. */
  readonly defect?: string | undefined;
  readonly version?: string | undefined;
  readonly readsEtcd?: boolean;
  readonly hasAgent?: boolean;
  readonly recovery?: z.infer<typeof RECOVERY> | undefined;
  readonly window?: z.infer<typeof WINDOW> | undefined;
}

interface Wish {
  readonly spec: ClusterSpec;
  readonly on: string | undefined;
  readonly version: string;
  readonly mayChange: boolean;
  /** The command shows or resumes the maintenance window. */
  readonly isForWindow?: boolean;
}

/** Throws Refusal if no node is usable. */
export async function chooseNode(wish: Wish, shellFor: ShellFor, warn: (text: string) => void): Promise<Answer> {
  const { spec, on } = wish;
  const nodes = hostsWith('database', spec.hosts);
  const wanted = nodes.filter(({ name }) => name === (on ?? name));
  if (wanted.length === 0)
    throw new Refusal(REMOTE_ERRORS.unknownNode({ name: on ?? '', names: nodes.map(({ name }) => name).join(', ') }));
  const answers = await survey(on === undefined ? spec.hosts : wanted, wish, shellFor);
  const rank = ({ readsEtcd, hasAgent, version }: Answer): number =>
    4 * Number(readsEtcd) + 2 * Number(hasAgent) + Number(version === wish.version);
  const [chosen] = answers
    .filter(isUsable)
    .toSorted((a, b) => windowOf(b, wish).localeCompare(windowOf(a, wish)) || rank(b) - rank(a));
  const defects = answers.flatMap(({ host, defect }) => (defect === undefined ? [] : `${hostLabel(host)}: ${defect}`));
  if (chosen === undefined)
    throw new Refusal(REMOTE_ERRORS.noNode({ cluster: spec.name, detail: defects.map((it) => `\n  ${it}`).join('') }));
  if (defects.length > 0) warn(`running on ${chosen.host.name}; skipped ${defects.join('; ')}`);
  return chosen;
}

/** The start of the latest maintenance window that the node can show or resume. Only the node whose update stopped can resume it. */
function windowOf({ window, readsEtcd }: Answer, { mayChange }: Wish): string {
  if (window === undefined) return '';
  return (mayChange ? window.turn !== undefined : readsEtcd === true) ? window.report.round : '';
}

function isUsable({ host, defect }: Answer): boolean {
  return defect === undefined && host.roles.includes('database');
}

async function survey(hosts: readonly Host[], wish: Wish, shellFor: ShellFor): Promise<readonly Answer[]> {
  const answers = hosts.map((host): Answer => ({ host, defect: 'no answer in time' }));
  const windowState = wish.isForWindow === true ? [WINDOW_PATHS.state] : [];
  const script = nodeScript('cli/remote/survey.sh', PATHS.manifest, RECORD_PATH, PATHS.member, ...windowState);
  const asked = hosts.map(async (host, index) => {
    answers[index] = answerOf(host, wish.spec.name, await shellFor(host).run(script, SURVEY_MS));
  });
  const everyAnswer = Promise.all(asked);
  const graces = asked.map(async (answered) => {
    await answered;
    if (!withRecovery(answers).some(isUsable)) await everyAnswer;
    await setTimeout(GRACE_MS, undefined, { ref: false });
    if (!withRecovery(answers).some(isUsable)) await everyAnswer;
  });
  // A change must not reach an abandoned etcd only because the survivor was slow.
  await Promise.race([everyAnswer, ...(wish.mayChange ? [] : graces)]);
  return withRecovery(answers);
}

/** A machine that was declared lost does not know it, and may have an etcd of its own. */
function withRecovery(answers: readonly Answer[]): readonly Answer[] {
  const [newest] = answers.flatMap(({ recovery }) => recovery ?? []).toSorted((a, b) => b.id.localeCompare(a.id));
  const defect = 'a recovery left it out (see "kornakctl setup recover --returned")';
  const lost = new Set(newest?.lost.map(({ address }) => address));
  return answers.map((answer) => (lost.has(answer.host.address) ? { ...answer, defect } : answer));
}

function answerOf(host: Host, cluster: string, result: ShellResult): Answer {
  if (result.kind !== 'exited' || result.code !== 0) return { host, defect: failureOf(result) };
  return decodeSurvey(host, cluster, result.stdout);
}

function decodeSurvey(host: Host, cluster: string, output: string): Answer {
  const [manifest = '', recovery = '', versionLine = '', etcd, agent, window = ''] = output.split('\0');
  const installed = recordFromJson(manifest);
  if (installed?.['cluster'] !== cluster || installed['host'] !== host.name)
    return { host, defect: `setup has not installed it as ${host.name} of ${cluster}` };
  const version = /version (\S+)/.exec(versionLine)?.[1];
  return {
    host,
    version,
    defect: version === undefined && host.roles.includes('database') ? 'kornakctl does not run there' : undefined,
    readsEtcd: etcd === 'yes',
    hasAgent: agent === 'yes',
    recovery: RECOVERY.safeParse(recordFromJson(recovery)).data,
    window: WINDOW.safeParse(recordFromJson(window)).data,
  };
}
