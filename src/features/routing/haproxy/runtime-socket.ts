// HAProxy's runtime API. Every function throws KornakError.
import { connect } from 'node:net';
import { StringDecoder } from 'node:string_decoder';
import type { HostPort } from '../../../config/values/address.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { type ClientUsage, clientUsage } from '../driver.ts';
import { OPTIONS_VARIABLE } from './config.ts';
import { LIMIT_VARIABLE } from './health.ts';
import { WAIT_SERVER } from './login-wait.ts';

export interface Server {
  readonly backend: string;
  readonly name: string;
  readonly id?: number;
  /** The host is an IP address, or `-` if its name did not resolve. */
  readonly address: HostPort;
  readonly checkAddress: HostPort;
  readonly isUp: boolean;
  /** An operator has put it in maintenance or drain mode. */
  readonly isDisabled: boolean;
  /** It is up and keeps its sessions, but its check keeps new ones away. */
  readonly isDraining: boolean;
  /**
   * `refused`: the check's port or its host rejects connections. `silent`: the port accepts them, but no answer comes. `denied`: the
   * agent answered with an error status. `none`: it has not been checked yet.
   */
  readonly lastCheck: 'passed' | 'failed' | 'refused' | 'silent' | 'denied' | 'none';
}

const TIMEOUT_MS = 2_000;
const REPLY_MAX = 16 * 1024 * 1024;
/** Replies bypass the stream, which costs more than parsing them. Each read is decoded at once, so all connections share this. */
const READ_BUFFER = Buffer.alloc(16_384);
/** Commands that succeed print nothing, or one of these. */
const SUCCESS =
  /^(|New server registered\.|Server deleted\.|(IP changed|no need to change|nothing changed|port changed).*)$/;
/** Values in the output of "show servers state". */
const OP_STOPPED = '0';
const OP_STOPPING = '3';
const ADMIN_FORCED_MAINT = 0x01;
const ADMIN_FORCED_DRAIN = 0x08;
/** By srv_check_status; all other values are failures. srv_check_result is of no use, because each new check clears it. */
const CHECK_STATUSES: Readonly<Record<string, Server['lastCheck']>> = {
  0: 'none', // UNK
  1: 'none', // INI
  6: 'passed', // L4OK
  8: 'refused', // L4CON
  9: 'passed', // L6OK
  10: 'silent', // L6TOUT
  12: 'silent', // L7TOUT
  15: 'passed', // L7OK
  16: 'passed', // L7OKC
  17: 'denied', // L7STS
  20: 'passed', // PROCOK
};

export function takesConnections({ isUp, isDisabled, isDraining }: Server): boolean {
  return isUp && !isDisabled && !isDraining;
}

export interface Worker {
  readonly pid: number | undefined;
  readonly usage: ClientUsage;
  readonly servers: readonly Server[];
  /** Present if the configuration makes logins wait. It is not in `servers`. */
  readonly waitServer: Server | undefined;
}

export async function readWorker(socket: string): Promise<Worker> {
  const commands = `show cli level; show env ${LIMIT_VARIABLE}; show info; show servers state`;
  const [level = '', ...lines] = (await send(socket, commands)).split('\n');
  // Checked on every read, so that the mistake shows before a failover depends on it.
  if (level !== 'admin')
    throw new KornakError(ROUTING_ERRORS.socketDenied({ socket, detail: `its level is "${level.slice(0, 80)}"` }));
  const info = (name: string): number => Number(lines.find((line) => line.startsWith(`${name}: `))?.split(' ')[1]);
  const limit = Number(lines.find((line) => line.startsWith(`${LIMIT_VARIABLE}=`))?.split('=')[1]) || info('Maxconn');
  return {
    pid: info('Pid') || undefined,
    usage: clientUsage(Math.min(info('CurrConns'), limit), limit),
    ...serversIn(lines),
  };
}

/** The servers, through a socket of any level. */
export async function observeServers(socket: string): Promise<readonly Server[]> {
  return serversIn((await send(socket, 'show servers state')).split('\n')).servers;
}

function serversIn(lines: readonly string[]): Pick<Worker, 'servers' | 'waitServer'> {
  const header = lines.findIndex((line) => line.startsWith('# '));
  const columns = lines[header]?.slice(2).split(' ') ?? [];
  const all = lines
    .slice(header + 1)
    .filter((line) => line !== '')
    .map((line) => {
      const values = line.split(' ');
      return serverFrom((column) => values[columns.indexOf(column)] ?? '');
    });
  const waitServer = all.find(({ name }) => name === WAIT_SERVER);
  return { servers: all.filter((server) => server !== waitServer), waitServer };
}

/** The options that the generated configuration gives to every server. Undefined for other configurations. */
export async function readServerOptions(socket: string): Promise<string | undefined> {
  const reply = (await send(socket, `show env ${OPTIONS_VARIABLE}`)).trim();
  return reply.startsWith(`${OPTIONS_VARIABLE}=`) ? reply.slice(OPTIONS_VARIABLE.length + 1) : undefined;
}

/** Sends the commands in one line, so that HAProxy runs them together. */
export async function runCommands(socket: string, commands: readonly string[]): Promise<void> {
  const command = commands.join('; ');
  const detail = (await send(socket, command)).split('\n').find((line) => !SUCCESS.test(line.trim()));
  if (detail !== undefined) throw new KornakError(ROUTING_ERRORS.commandRefused({ command, detail }));
}

function serverFrom(field: (column: string) => string): Server {
  const address = { host: field('srv_addr'), port: Number(field('srv_port')) };
  const checkHost = field('srv_check_addr');
  return {
    backend: field('be_name'),
    name: field('srv_name'),
    id: Number(field('srv_id')),
    address,
    checkAddress: { host: checkHost === '-' ? address.host : checkHost, port: Number(field('srv_check_port')) },
    isUp: field('srv_op_state') !== OP_STOPPED,
    isDraining: field('srv_op_state') === OP_STOPPING,
    isDisabled: (Number(field('srv_admin_state')) & (ADMIN_FORCED_MAINT | ADMIN_FORCED_DRAIN)) !== 0,
    lastCheck: CHECK_STATUSES[field('srv_check_status')] ?? 'failed',
  };
}

function send(socket: string, line: string): Promise<string> {
  return new Promise((resolve, reject) => {
    let reply = '';
    const decoder = new StringDecoder('utf8');
    const callback = (bytes: number): boolean => {
      reply += decoder.write(READ_BUFFER.subarray(0, bytes));
      if (reply.length > REPLY_MAX) connection.destroy(new Error('the answer is too long'));
      return true;
    };
    const connection = connect({ path: socket, onread: { buffer: READ_BUFFER, callback } });
    const timer = setTimeout(() => {
      reject(
        new KornakError(ROUTING_ERRORS.proxySlow({ proxy: 'HAProxy', address: socket, seconds: TIMEOUT_MS / 1000 })),
      );
      connection.destroy();
    }, TIMEOUT_MS);
    connection.on('end', () => {
      if (reply !== '') resolve(reply);
      connection.destroy(reply === '' ? new Error('it closed the connection without an answer') : undefined);
    });
    connection.on('error', (cause: NodeJS.ErrnoException) => {
      const { code, message: detail } = cause;
      const error = code === 'EACCES' || code === 'EPERM' ? ROUTING_ERRORS.socketDenied : ROUTING_ERRORS.socketMissing;
      reject(
        new KornakError(error({ socket, detail: code === 'ENOENT' ? 'the socket does not exist' : detail }), { cause }),
      );
    });
    connection.on('close', () => clearTimeout(timer));
    connection.write(`${line}\n`);
  });
}
