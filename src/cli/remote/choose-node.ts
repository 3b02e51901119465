// Finds the node that runs a command. Nothing has been started yet, so any number of hosts can be asked.
import { setTimeout } from 'node:timers/promises';
import { REMOTE_ERRORS } from '../../errors/ctl/remote.ts';
import { type ClusterSpec, type Host, hostLabel, hostsWith } from '../../setup/cluster-file/cluster-spec.ts';
import type { ShellFor } from '../../setup/remote/connections.ts';
import { PATHS } from '../../setup/render/layout.ts';
import { Refusal } from '../../system/refusal.ts';
import { nodeScript } from './node-script.ts';
import type { Answer } from './survey-answer.ts';

const SURVEY_MS = 30_000;
/**
 * How long the other hosts get once a node is usable. One of them may know that a recovery has left that node out. Within these limits,
 * it is as long as the node itself took.
 */
const GRACE_MS = { min: 1_000, max: 3_000 };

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
  const chosen = bestOf(answers, wish);
  const defects = answers.flatMap(({ host, defect }) => (defect === undefined ? [] : `${hostLabel(host)}: ${defect}`));
  if (chosen === undefined)
    throw new Refusal(REMOTE_ERRORS.noNode({ cluster: spec.name, detail: defects.map((it) => `\n  ${it}`).join('') }));
  if (defects.length > 0) warn(`running on ${chosen.host.name}; skipped ${defects.join('; ')}`);
  return chosen;
}

function bestOf(answers: readonly Answer[], wish: Wish): Answer | undefined {
  const rank = ({ readsEtcd, hasAgent, version }: Answer): number =>
    4 * Number(readsEtcd) + 2 * Number(hasAgent) + Number(version === wish.version);
  return answers
    .filter(isUsable)
    .toSorted((a, b) => windowOf(b, wish).localeCompare(windowOf(a, wish)) || rank(b) - rank(a))[0];
}

/** The start of the latest maintenance window that the node can show or resume. Only the node whose update stopped can resume it. */
function windowOf({ window, readsEtcd }: Answer, { mayChange }: Wish): string {
  if (window === undefined) return '';
  return (mayChange ? window.turn !== undefined : readsEtcd === true) ? window.report.round : '';
}

function isUsable({ host, defect }: Answer): boolean {
  return defect === undefined && host.roles.includes('database');
}

/** For a command that only reads, the other nodes try etcd only if the first one may not be the best. */
async function survey(hosts: readonly Host[], wish: Wish, shellFor: ShellFor): Promise<readonly Answer[]> {
  const answers = new Map(hosts.map((host): [Host, Answer] => [host, { host, defect: 'no answer in time' }]));
  const known = (): readonly Answer[] => withRecovery([...answers.values()]);
  const windowState =
    wish.isForWindow === true ? [(await import('../../features/health/facts/window.ts')).WINDOW_PATHS.state] : [];
  const ask = async (host: Host, depth: 'full' | 'brief'): Promise<void> => {
    const script = nodeScript(
      'cli/remote/survey.sh',
      PATHS.manifest,
      PATHS.recovery,
      PATHS.member,
      depth,
      ...windowState,
    );
    const result = shellFor(host).run(script, SURVEY_MS);
    // The schemas load while ssh connects.
    const { answerOf } = await import('./survey-answer.ts');
    answers.set(host, answerOf(host, wish.spec.name, await result));
  };
  if (wish.mayChange) {
    // A change must not reach an abandoned etcd only because the survivor was slow.
    await Promise.all(hosts.map((host) => ask(host, 'full')));
    return known();
  }
  const [first] = hostsWith('database', hosts);
  const asked = hosts.map((host) => ask(host, host === first ? 'full' : 'brief'));
  await withGrace(asked, () => known().some(isUsable));
  if (bestOf(known(), wish)?.isBrief !== true) return known();
  const candidates = known().filter((answer) => isUsable(answer) && answer.isBrief === true);
  const askedAgain = candidates.map(({ host }) => ask(host, 'full'));
  await withGrace(askedAgain, () => known().some((answer) => isUsable(answer) && hasReadEtcd(answer)));
  // A node that has not answered again is probably still waiting for etcd.
  return known().map((answer) => ({ ...answer, readsEtcd: hasReadEtcd(answer) }));
}

function hasReadEtcd({ readsEtcd, isBrief }: Answer): boolean {
  return readsEtcd === true && isBrief !== true;
}

/** Waits for every answer, or for the grace period after one that is enough. */
async function withGrace(asked: readonly Promise<void>[], isEnough: () => boolean): Promise<void> {
  const startMs = performance.now();
  const everyAnswer = Promise.all(asked);
  const graces = asked.map(async (answered) => {
    await answered;
    if (!isEnough()) await everyAnswer;
    const graceMs = Math.min(Math.max(performance.now() - startMs, GRACE_MS.min), GRACE_MS.max);
    await setTimeout(graceMs, undefined, { ref: false });
    if (!isEnough()) await everyAnswer;
  });
  await Promise.race([everyAnswer, ...graces]);
}

/** A machine that was declared lost does not know it, and may have an etcd of its own. */
function withRecovery(answers: readonly Answer[]): readonly Answer[] {
  const [newest] = answers.flatMap(({ recovery }) => recovery ?? []).toSorted((a, b) => b.id.localeCompare(a.id));
  const defect = 'a recovery left it out (see "kornakctl setup recover --returned")';
  const lost = new Set(newest?.lost.map(({ address }) => address));
  return answers.map((answer) => (lost.has(answer.host.address) ? { ...answer, defect } : answer));
}
