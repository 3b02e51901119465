// `kornak gate`: a program of its own, so that nothing that has passwords or runs as postgres needs CAP_NET_ADMIN.
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { AgentLog } from '../../agent/log/agent-log.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { PAUSE_TOLERANCE_MAX_S } from '../../core/settings/pause-tolerance.ts';
import { ROUTING_ERRORS } from '../../errors/features/routing.ts';
import { Gate, type GateOptions } from '../../features/routing/gate/gate.ts';
import { Refusal, WrongUsage } from '../../system/refusal.ts';
import { FLUSH_MS, notify, runService } from '../service.ts';

const ROUND_MS = 500;
const USAGE = `usage: kornak gate --socket PATH --write-port PORT [OPTION]...

Makes the proxy ports of this machine refuse new connections while HAProxy is down
or has had no usable server for 10 s, so that clients try their next host.
It needs nftables and CAP_NET_ADMIN. A port closes on all addresses, so never
give a number that PostgreSQL or another service on this machine also uses.

  --socket PATH      a "stats socket" of HAProxy; level user is enough
  --write-port PORT  HAProxy's port for the primary
  --read-port PORT   HAProxy's port for the replicas
  --pool-port PORT   the port of a PgBouncer that connects through the write port
  --pause-file PATH  the router's pgbouncer.pause_file; no port closes during a pause
  --pause-tolerance SECONDS
                     the cluster's kornak.pause_tolerance, which is added to the 10 s

Signals: TERM and INT open all ports and stop the gate.
Exit codes: 0 stopped, 1 failed, 2 invalid usage, 70 internal error.
`;

export function main(args: readonly string[]): Promise<number> {
  return runService(args, USAGE, () => run(optionsFrom(args)));
}

async function run(options: GateOptions): Promise<void> {
  const stop = new AbortController();
  for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => stop.abort());
  const log = new AgentLog();
  const gate = new Gate(options, log);
  const refusal = await gate.start();
  if (refusal !== undefined) throw new Refusal(refusal);
  log.log('INFO', `gate started for HAProxy at ${options.socket}`);
  while (!stop.signal.aborted) {
    await gate.update();
    await notify(`READY=1\nSTATUS=${gate.status.split('\n')[0]}`);
    await sleep(ROUND_MS);
  }
  const failure = await gate.stop();
  await log.end(FLUSH_MS);
  if (failure !== undefined) throw new Refusal(failure);
}

function optionsFrom(args: readonly string[]): GateOptions {
  const flags = parseFlags(args);
  const ports = (['write-port', 'read-port', 'pool-port'] as const).map((flag) => {
    const text = flags[flag];
    if (text === undefined) return undefined;
    if (/^[1-9]\d*$/.test(text) && Number(text) <= 65_535) return Number(text);
    throw wrongUsage(`--${flag} must be a number from 1 to 65535`);
  });
  const [writePort, readPort, poolPort] = ports;
  const { socket = '', 'pause-file': pauseFile, 'pause-tolerance': tolerance = '0' } = flags;
  if (socket === '' || writePort === undefined) throw wrongUsage('--socket and --write-port are required');
  if (ports.some((port, index) => port !== undefined && ports.indexOf(port) !== index))
    throw wrongUsage('the ports must differ');
  if (!/^\d+(\.\d+)?$/.test(tolerance) || Number(tolerance) > PAUSE_TOLERANCE_MAX_S)
    throw wrongUsage(`--pause-tolerance must be a number from 0 to ${PAUSE_TOLERANCE_MAX_S}`);
  return { socket, writePort, readPort, poolPort, pauseFile, pauseToleranceMs: Number(tolerance) * 1000 };
}

function parseFlags(args: readonly string[]): Readonly<Record<string, string | undefined>> {
  const text = { type: 'string' } as const;
  const options = {
    socket: text,
    'write-port': text,
    'read-port': text,
    'pool-port': text,
    'pause-file': text,
    'pause-tolerance': text,
  };
  try {
    return parseArgs({ args: [...args], options }).values;
  } catch (error) {
    throw wrongUsage(reasonOf(error));
  }
}

function wrongUsage(detail: string): WrongUsage {
  return new WrongUsage(ROUTING_ERRORS.gateUsage({ detail }));
}
