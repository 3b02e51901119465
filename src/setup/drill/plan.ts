// Checks everything that can be checked before the first fault, and describes the drill. It changes nothing.
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redacted } from '../../core/model/redacted.ts';
import { durationText } from '../../core/model/units.ts';
import { decodeDynamicConfig, type DynamicConfig } from '../../core/settings/dynamic-config.ts';
import { leaderLeaseMs } from '../../core/settings/leader-lease.ts';
import { DRILL_ERRORS } from '../../errors/features/drill.ts';
import { PASSWORD_SQL } from '../../features/probe/schema.ts';
import { Refusal } from '../../system/refusal.ts';
import { type Host, hostsWith } from '../cluster-file/cluster-spec.ts';
import { secretsDirOf } from '../credentials/directory.ts';
import { endpointsOf } from '../render/endpoints-file.ts';
import { binDir, PATHS } from '../render/layout.ts';
import type { UpdateContext } from '../update/observe.ts';
import { killAgentScript, isolationScript } from './fault-scripts.ts';
import { chooseTarget, type FaultName, FAULTS, possibleLoss, type Survey } from './faults.ts';
import { failureOf, probeSql, surveyCluster } from './observe.ts';
import type { TrialRequest } from './trial.ts';
import { Watcher } from './watcher.ts';
import { whyNoLogin, type WriterPlace, writerUrl } from './writer.ts';
import { WaitLimit } from '../../client/members/progress.ts';
import { toleratedStallMs } from '../../core/settings/pause-tolerance.ts';

export interface DrillRequest {
  readonly file: string;
  readonly faults: readonly FaultName[];
  readonly allowsLoss: boolean;
  readonly durationMs: number;
}

export interface DrillPlan extends DrillRequest, Pick<TrialRequest, 'isolation'> {
  readonly survey: Survey;
  readonly writer: Omit<WriterPlace, 'shell'>;
  /** Why the writer runs on a node. Undefined if it runs on this machine. */
  readonly whyOnNode: string | undefined;
  /** When a host ends a network fault by itself. */
  readonly undoS: number;
}

/** The time for the election and the proxies, after the leader lease has expired. */
const RESUME_MS = 20_000;
/** For a cluster that has only just recovered from something else. */
const SETTLE_MS = 15_000;
const RETRY_MS = 1_000;
const UNDO_MARGIN_S = 10;

/** Throws Refusal. */
export async function planDrill(request: DrillRequest, context: UpdateContext): Promise<DrillPlan> {
  await Promise.all(hostsWith('database', context.spec.hosts).map((node) => checkNode(node, request.faults, context)));
  const survey = await healthySurvey(context);
  for (const fault of request.faults) chooseTarget(fault, survey, request.allowsLoss);
  const isolation = isolationTimes(request.durationMs, decodeDynamicConfig(survey.health.config).config);
  const undoS = Math.ceil(isolation.maxMs / 1000) + UNDO_MARGIN_S;
  return { ...request, survey, isolation, undoS, ...(await placeWriter(request.file, survey.primary, context)) };
}

/** A machine stays cut off for longer than `kornak.pause_tolerance`. The writer may then wait for it twice: on its connection, and on a new one. */
export function isolationTimes(durationMs: number, config: DynamicConfig): TrialRequest['isolation'] {
  const stallMs = toleratedStallMs(config.pauseToleranceMs);
  const minMs = Math.max(durationMs, stallMs);
  return { minMs, maxMs: Math.max(minMs, leaderLeaseMs(config), 2 * stallMs) + RESUME_MS };
}

/** Throws Refusal. With a watcher, the time in which a member makes progress does not count. */
export async function healthySurvey(context: UpdateContext, waitMs = SETTLE_MS, watcher?: Watcher): Promise<Survey> {
  const limit = new WaitLimit(performance.now(), waitMs);
  let survey = await surveyCluster(context);
  while ('reason' in survey) {
    const state = await watcher?.state();
    if (limit.isOver(performance.now(), state?.advancing !== undefined)) break;
    await sleep(RETRY_MS);
    survey = await surveyCluster(context);
  }
  if ('reason' in survey) throw new Refusal(DRILL_ERRORS.unhealthy({ reason: survey.reason, fix: survey.fix }));
  return survey;
}

/** The roles change during the drill, so any node may get any fault. */
async function checkNode(node: Host, faults: readonly FaultName[], context: UpdateContext): Promise<void> {
  const watcher = new Watcher(node, context.shellFor);
  await watcher.state().finally(() => watcher.close());
  for (const fault of faults.filter((name) => name === 'agent' || FAULTS[name].isNetwork)) {
    const script = fault === 'agent' ? killAgentScript('check') : isolationScript(context.spec, 1, 'check');
    const reason = await failureOf(node, script, context);
    if (reason !== undefined) throw new Refusal(DRILL_ERRORS.wouldNotSurvive({ fault, host: node.name, reason }));
  }
}

/** Only a client outside the cluster shows whether the network follows the virtual IP. */
async function placeWriter(
  file: string,
  primary: Host,
  context: UpdateContext,
): Promise<Pick<DrillPlan, 'writer' | 'whyOnNode'>> {
  const { spec, fixed, shellFor } = context;
  const password = new Redacted((await probeSql(primary, PASSWORD_SQL, context))[0] ?? '');
  const endpoints = endpointsOf({ spec });
  const here = { password, url: writerUrl(endpoints, join(secretsDirOf(file, spec.name), 'ca.crt')) };
  const ownAddresses = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));
  const isNode = hostsWith('database', spec.hosts).some(({ address }) => ownAddresses.includes(address));
  const whyOnNode = isNode ? 'it is a node itself' : await whyNoLogin({ ...here, shell: undefined });
  if (whyOnNode === undefined) return { writer: here, whyOnNode };
  const psql = `${binDir(fixed['postgresql.version'])}/psql`;
  const writer = { password, psql, url: writerUrl(endpoints, PATHS.authority) };
  const detail = await whyNoLogin({ ...writer, shell: shellFor(primary) });
  if (detail !== undefined) throw new Refusal(DRILL_ERRORS.noWriter({ detail }));
  return { writer, whyOnNode };
}

export function planLines({ faults, survey, writer, whyOnNode, isolation, undoS }: DrillPlan): readonly string[] {
  const { pauseToleranceMs } = decodeDynamicConfig(survey.health.config).config;
  const tolerance = `Because of pause_tolerance, the cluster first waits ${durationText(pauseToleranceMs)} for such a machine.`;
  const steps = faults.map((fault) => {
    const { action, isNetwork } = FAULTS[fault];
    return `${fault}: ${action}${isNetwork ? ` for ${durationText(isolation.minMs)}` : ''}`;
  });
  const back = `switchback: ${FAULTS.switchback.action} to ${survey.primary.name}, by a switchover`;
  return [
    `Fire drill of ${survey.spec.name}:`,
    ...[...steps, back].map((text, at) => `${at + 1}. ${text}`),
    `A writer on ${whyOnNode === undefined ? 'this machine' : 'a node that the fault spares'} commits through:`,
    `  ${writer.url}`,
    ...(whyOnNode === undefined ? [] : [`It cannot run on this machine: ${whyOnNode}`]),
    ...(faults.some((fault) => FAULTS[fault].isNetwork)
      ? [
          `SSH stays open. A machine that is cut off reconnects by itself after at most ${undoS} s.`,
          ...(pauseToleranceMs > 0 ? [tolerance] : []),
        ]
      : []),
    'Clients will be interrupted, and alerts will be sent.',
    ...faults.flatMap((fault) => possibleLoss(fault, survey) ?? []).map(({ message }) => `Warning: ${message}`),
  ];
}
