// Closes the proxy ports of this machine while they lead nowhere. It needs only HAProxy, so it works without etcd and the router.
import { codeOf } from '../../../core/basics/thrown.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { type Problem, problemFields } from '../../../errors/problem.ts';
import type { Log } from '../../../ports/log.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../../system/process-clock.ts';
import { programFailure, runProgram } from '../../../system/run-program.ts';
import { readIfPresent } from '../../../system/write-file.ts';
import { BACKENDS } from '../haproxy/config.ts';
import { observeServers } from '../haproxy/runtime-socket.ts';
import { isInEffect, machineMs, readPauseRecord } from '../pgbouncer/pause-record.ts';
import { AT_START, decidePort, type GateObservation, type HaproxyState, type Traffic } from './decide.ts';
import { refusalRules, removalRules } from './rules.ts';

export interface GateOptions {
  readonly socket: string;
  readonly writePort: number;
  readonly readPort: number | undefined;
  readonly poolPort: number | undefined;
  readonly pauseFile: string | undefined;
  readonly pauseToleranceMs: number;
}

/** The ports of a gate that is killed or frozen reopen after this time. It covers a round in which HAProxy does not answer. */
const EXPIRY_S = 5;
const NFT_MS = 3_000;
const TRAFFIC: readonly Traffic[] = ['write', 'read'];

export class Gate {
  readonly #options: GateOptions;
  readonly #log: Log;
  /** Named after the port, so that the gates of several clusters can share a machine. */
  readonly #table: string;
  #states = { write: AT_START, read: AT_START };
  /** What nftables has last accepted. */
  #closed: readonly number[] = [];
  #problem: Problem | undefined;

  constructor(options: GateOptions, log: Log) {
    this.#options = options;
    this.#log = log;
    this.#table = `kornak_gate_${options.writePort}`;
  }

  /** One line for the service manager. */
  get status(): string {
    if (this.#problem !== undefined) return this.#problem.message;
    return this.#closed.length === 0 ? 'all ports are open' : `closed ports: ${this.#closed.join(', ')}`;
  }

  /** Opens all ports. A missing program, privilege or kernel module shows here, instead of during an outage. */
  start(): Promise<Problem | undefined> {
    return nft(refusalRules(this.#table, [], EXPIRY_S));
  }

  stop(): Promise<Problem | undefined> {
    return nft(removalRules(this.#table));
  }

  /** One round. Closed ports stay closed only while rounds continue. */
  async update(): Promise<void> {
    const { write, read } = this.#states;
    // A pause matters only at the end of a grace period.
    const hadRoutes = write.noRouteSinceMs === undefined && read.noRouteSinceMs === undefined;
    const seen = await observe({ ...this.#options, ...(hadRoutes && { pauseFile: undefined }) });
    const { haproxy } = seen;
    this.#states = { write: decidePort('write', write, seen), read: decidePort('read', read, seen) };
    const failure = await this.#apply(haproxy);
    const problem =
      failure ?? (haproxy.kind === 'unknown' ? ROUTING_ERRORS.routesUnknown({ detail: haproxy.why }) : undefined);
    if (problem !== undefined && problem.code !== this.#problem?.code) this.#warn(problem);
    this.#problem = problem;
  }

  async #apply({ kind }: HaproxyState): Promise<Problem | undefined> {
    const { writePort, readPort, poolPort } = this.#options;
    const ports = { write: [writePort, poolPort], read: [readPort] };
    const wanted = TRAFFIC.flatMap((it) => (this.#states[it].isClosed ? ports[it] : [])).filter(
      (it) => it !== undefined,
    );
    if (wanted.length + this.#closed.length === 0) return undefined;
    const failure = await nft(refusalRules(this.#table, wanted, EXPIRY_S));
    if (failure !== undefined) return failure;
    const closed = wanted.filter((port) => !this.#closed.includes(port)).join(', ');
    const opened = this.#closed.filter((port) => !wanted.includes(port)).join(', ');
    const reason = kind === 'down' ? 'is not running' : kind === 'hung' ? 'does not answer' : 'has no usable server';
    if (closed !== '') this.#warn(ROUTING_ERRORS.portsClosed({ ports: closed, reason: `HAProxy ${reason}` }));
    if (opened !== '') this.#log.log('INFO', `accepting new connections on port ${opened} again`);
    this.#closed = wanted;
    return undefined;
  }

  #warn(problem: Problem): void {
    this.#log.log('WARNING', problem.message, problemFields(problem));
  }
}

/** The pause is read first. It ends after HAProxy has a route, so the other order could miss both. */
async function observe(options: GateOptions): Promise<GateObservation> {
  const pause = options.pauseFile === undefined ? undefined : await readPauseRecord(options.pauseFile);
  const haproxy = await observeHaproxy(options);
  const nowMs = machineMs();
  return {
    haproxy,
    isPaused: pause !== undefined && isInEffect(pause, nowMs),
    nowMs,
    pauseToleranceMs: options.pauseToleranceMs,
  };
}

/** A mistake in the gate's own options must not close the ports of a working HAProxy. */
async function observeHaproxy({ socket, writePort }: GateOptions): Promise<HaproxyState> {
  try {
    const servers = (await observeServers(socket)).filter(({ backend }) =>
      TRAFFIC.some((it) => BACKENDS[it] === backend),
    );
    if (servers.some(({ backend }) => backend === BACKENDS.write)) return { kind: 'running', servers };
    return { kind: 'unknown', why: ROUTING_ERRORS.backendMissing({ backend: BACKENDS.write }).message };
  } catch (error) {
    if (!(error instanceof KornakError)) throw error;
    if (!(await hasListener(writePort))) return { kind: 'down' };
    // A timeout has no code. EAGAIN: so many connections have timed out that the socket's queue is full.
    const code = codeOf(error.cause);
    return code === undefined || code === 'EAGAIN' ? { kind: 'hung' } : { kind: 'unknown', why: error.message };
  }
}

/** On any address. The columns are the local address, the remote address and the state. */
async function hasListener(port: number): Promise<boolean> {
  const listener = new RegExp(`:${port.toString(16).padStart(4, '0')} 0+:0000 0A `, 'i');
  const tables = await Promise.all(['tcp', 'tcp6'].map((name) => readIfPresent(`/proc/self/net/${name}`)));
  return tables.some((text) => listener.test(text ?? ''));
}

async function nft(rules: string): Promise<Problem | undefined> {
  // As an argument, because some versions of nft refuse a standard input that is a socket.
  const result = await runProgram({
    program: 'nft',
    args: [rules],
    runAs: undefined,
    deadline: deadlineIn(PROCESS_CLOCK, NFT_MS),
  });
  if (result.kind === 'exited' && result.code === 0) return undefined;
  return ROUTING_ERRORS.packetFilterFailed({ detail: programFailure('nft', result) });
}
