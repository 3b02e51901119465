// `kornakctl setup window`.
import { unfinishedTurn, withReboots } from '../../core/operations/host-update.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { WINDOW_ERRORS } from '../../errors/features/window.ts';
import { type NodeReport, openWindow, readWindowState } from '../../features/health/facts/window.ts';
import { nextRun } from '../../features/schedule.ts';
import { deadlineIn } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { Refusal } from '../../system/refusal.ts';
import { runCommand } from '../remote/on-host.ts';
import { SERVICES } from '../remote/services.ts';
import { WINDOW_SERVICE } from '../render/window-files.ts';
import { localNode, readContext, readRound, saveState } from './local-node.ts';
import { nodesOf, packagesText } from './round.ts';
import { runWindow } from './run-window.ts';
import type { WindowFlags } from './command.ts';

const SYSTEMD_MS = 120_000;

export async function maintenanceWindow({ resume, run }: WindowFlags, terminal: Terminal): Promise<number> {
  if ((resume ?? run) === true && process.getuid?.() !== 0) throw new Refusal(WINDOW_ERRORS.needsRoot());
  if (run !== true) {
    await (resume === true ? resumeTurn : showWindow)(terminal);
    return 0;
  }
  const node = await localNode(terminal);
  if (await runWindow(node).finally(() => node.measure(undefined))) return 0;
  throw new Refusal(WINDOW_ERRORS.stopped({ host: node.name }));
}

async function showWindow(terminal: Terminal): Promise<void> {
  const { settings, host } = await readContext(terminal);
  const now = terminal.now();
  const state = await readWindowState();
  const { hosts, timeZone } = settings;
  const timeText = (time: Date): string => `${time.toLocaleString('sv', { timeZone }).slice(0, 16)} ${timeZone}`;
  terminal.out(`Next window: ${timeText(nextRun(settings, now) ?? now)}`);
  if (state === undefined) return;
  const { reports, operations } = await readRound();
  const isOpen = openWindow(settings, now.getTime()) === state.report.round && !state.isClosed;
  terminal.out(`${isOpen ? 'Open since' : 'Last window'}: ${timeText(new Date(state.report.round))}`);
  for (const { name, report } of nodesOf({ name: host.name, hosts, state, reports }))
    terminal.out(`  ${name}: ${report === undefined ? 'absent' : reportText(report, isOpen)}`);
  for (const line of closingLines(state.summary?.text, unfinishedTurn(withReboots(operations, now.getTime()))))
    terminal.out(line);
}

function reportText(report: NodeReport, isOpen: boolean): string {
  const { state, packages, reason } = report;
  return [state === 'waiting' && !isOpen ? 'skipped' : state, packages && packagesText(report), reason]
    .filter(Boolean)
    .join('; ');
}

function* closingLines(summary: string | undefined, turn: ReturnType<typeof unfinishedTurn>): Generator<string> {
  if (summary !== undefined) yield `Result: ${summary}`;
  if (turn !== undefined && turn.state !== 'running') yield `Stopped: ${turn.recovery}`;
}

/** The service does the work, so that it outlasts the operator's session. */
async function resumeTurn(terminal: Terminal): Promise<void> {
  const { name } = (await readContext(terminal)).host;
  const turn = unfinishedTurn((await readRound()).operations);
  const state = await readWindowState();
  const refusal = (reason: string): Refusal => new Refusal(WINDOW_ERRORS.cannotResume({ host: name, reason }));
  if (turn === undefined) throw refusal('no update has stopped');
  if (turn.detail !== name) throw refusal(`the turn belongs to ${turn.detail}, and only that node can resume it`);
  if (turn.state === 'running') throw refusal('it is running');
  if (state?.turn === undefined) throw refusal('this machine did not begin it');
  const deadline = deadlineIn(PROCESS_CLOCK, SYSTEMD_MS);
  await runCommand(SERVICES.stop(WINDOW_SERVICE), deadline);
  await saveState({ ...state, turn: { phase: 'retrying', starts: 0 } });
  await runCommand(SERVICES.start(WINDOW_SERVICE), deadline);
  terminal.out(
    `Resuming the update of ${name}, which may reboot it. "journalctl -fu ${WINDOW_SERVICE}" there shows the steps.`,
  );
}
