// Causes one event in the busy shop, and watches the visitors until they are served well again.
import { writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BusyShop } from '../../../lab/busy-shop/busy-shop.ts';
import { badSeconds, startOfSecond, type Visit, type Visitors } from '../../../lab/busy-shop/visitors.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { run } from '../../../src/local/process/run.ts';
import { followHaproxy, linesAt, type LogLine, logsSince, traceText } from '../../trace.ts';
import { type BusyEvent, prepare } from './events.ts';
import type { Figures } from './tables.ts';
import { awaitWarm, cacheState, observeWarming } from './warming.ts';

/** A rebooted standby must have little time to warm. Steady writes and first reads need time to dirty their pages. */
const CALM_BEFORE_MS = { rebooted: 2_000, warm: 4_000, dirty: 4_000, writes: 12_000, unfrozen: 12_000 } as const;
const CALM_WITHIN_MS = 60_000;
const COMMAND_WITHIN_MS = 1_800_000;
const WATCH_MS = 5_000;
const WELL_FOR_MS = 12_000;
const WELL_WITHIN_MS = 300_000;

export interface BusyRun {
  readonly figures: Figures;
  readonly note: string;
  /** Why the run is not a valid result. */
  readonly problems: readonly string[];
}

/** Writes three files whose names start with `trace`. Their times are in ms after the event's start. */
export async function observeEvent(shop: BusyShop, event: BusyEvent, trace: string): Promise<BusyRun> {
  const { cluster } = shop;
  await prepare(shop, event);
  const nodeOf = await cluster.roles();
  const primary = nodeOf('leader');
  const standby = nodeOf('sync_standby');
  const visitors = await shop.startVisitors();
  const warming = await awaitStandby(shop, event, standby, visitors);
  const wasCalm = await visitors.becomeCalm(CALM_BEFORE_MS[event.state], CALM_WITHIN_MS);
  await sleep(Math.random() * 1_000);
  const state = await cacheState(standby);
  const readMB = (): number => shop.diskOf(standby).get('firstReadBytes') / 2 ** 20;
  const readBeforeMB = readMB();

  const startMs = Date.now();
  const stopFollowing = followHaproxy(cluster.nodes, startMs);
  const command = await (event.isPowerCut ? cutPower(primary) : switchOver(shop, primary, startMs));
  await sleep(WATCH_MS);
  const isWell = await visitors.becomeCalm(WELL_FOR_MS, WELL_WITHIN_MS);
  const visits = await visitors.stop();
  const unstamped = [...stopFollowing(), ...command.lines];

  const lost = (await shop.lost(visits)).length;
  const figures = {
    ...serviceFigures(visits.filter(({ wallMs }) => wallMs >= startOfSecond(startMs))),
    'lost rows': lost,
    ...command.figures,
    ...(event.state === 'rebooted' && { 'standby read before (MB)': readBeforeMB }),
    'standby read since (MB)': readMB() - readBeforeMB,
    ...warming,
  };
  const successor = await cluster.primary();
  await shop.limitDisks(undefined);
  if (!primary.isOn) await shop.reboot(primary, undefined);
  const logs = await logsSince(cluster.nodes, startMs, startMs - (visits[0]?.wallMs ?? startMs));
  await writeFile(`${trace}.log`, traceText([...logs, ...unstamped]));
  await writeFile(`${trace}.command.log`, traceText(command.lines));
  await writeFile(`${trace}.requests.log`, requestsText(visits, startMs));
  const problems = [
    !wasCalm && 'the shop was slow before the event',
    !isWell && `the shop was still slow after ${WELL_WITHIN_MS / 1_000} s`,
    command.code !== 0 && `the command exited with code ${command.code}`,
    successor === primary && 'the primary did not change',
    lost > 0 && `${lost} acknowledged rows were lost`,
  ].filter((problem) => problem !== false);
  return { figures, problems, note: `${primary.name} to ${successor.name}, cache of ${standby.name}: ${state}` };
}

/** A cold switchover does not wait. Nor does one without hint bits, which the visitors would set in the meantime. */
async function awaitStandby(
  shop: BusyShop,
  { state, isPowerCut }: BusyEvent,
  standby: InstalledNode,
  visitors: Visitors,
): Promise<Figures> {
  if (state === 'rebooted') return isPowerCut ? observeWarming(shop, standby, visitors) : {};
  if (state !== 'unfrozen') await awaitWarm(shop, standby, visitors);
  return {};
}

interface CommandResult {
  readonly code: number;
  readonly lines: readonly LogLine[];
  readonly figures: Figures;
}

async function cutPower(node: InstalledNode): Promise<CommandResult> {
  await node.cut();
  return { code: 0, lines: [], figures: {} };
}

async function switchOver(shop: BusyShop, node: InstalledNode, startMs: number): Promise<CommandResult> {
  const writtenBefore = shop.diskOf(node).get('writtenBytes');
  const lines: LogLine[] = [];
  const { code } = await run(node.commandLine('kornakctl switchover --force >&2'), {
    timeoutMs: COMMAND_WITHIN_MS,
    onStderr: (text) => lines.push(...linesAt(Date.now() - startMs, 'kornakctl', text)),
  });
  const writtenMB = (shop.diskOf(node).get('writtenBytes') - writtenBefore) / 2 ** 20;
  return {
    code,
    lines,
    figures: { 'command (s)': (Date.now() - startMs) / 1_000, 'old primary wrote (MB)': writtenMB },
  };
}

function serviceFigures(visits: readonly Visit[]): Figures {
  return {
    'bad seconds': badSeconds(visits),
    'failed requests': visits.filter(({ error }) => error !== undefined).length,
    'longest wait (s)': visits.reduce((longest, { waitMs }) => Math.max(longest, waitMs), 0) / 1_000,
  };
}

function requestsText(visits: readonly Visit[], startMs: number): string {
  const line = ({ wallMs, waitMs, commitMs, error }: Visit): string =>
    `${wallMs - startMs} ${waitMs} ${commitMs?.toFixed(1) ?? '-'} ${error === undefined ? 'ok' : `failed: ${error}`}\n`;
  return `arrival_ms wait_ms commit_ms outcome\n${visits.map(line).join('')}`;
}
