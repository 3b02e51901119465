// A cluster in which whatever a command asks for is refused, or gets no answer: by a member, by etcd, by PostgreSQL or over SSH.
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ApiCall, ApiReply } from '../../../../src/api/client.ts';
import { hasOwnLetters } from '../../../../src/cli/own-letters.ts';
import { ctlProgram } from '../../../../src/cli/program.ts';
import { exitCodeOf } from '../../../../src/cli/run.ts';
import { etcdDcs } from '../../../../src/client/etcd-dcs.ts';
import { REQUIRE_STANDBY_CAPABILITY } from '../../../../src/core/model/alone.ts';
import type { Session } from '../../../../src/ctl/session.ts';
import type { Txn, TxnOutcome } from '../../../../src/ports/store.ts';
import { FakeClock, FakeStore } from '../../../support/runtime-ports.ts';
import { FakeTerminal } from '../../../unit/ctl/a-session.ts';

/** `abandonment`: the member accepts the request, does nothing, and is never heard of again. */
export type Trouble = 'refusal' | 'silence' | 'abandonment';

export interface Row {
  /** The arguments of kornakctl. DIR is a private directory with `cluster.yml`, `member.yml` and `patroni.yml`. HOST is its node, and ADDRESS its etcd. */
  readonly line: string;
  /**
   * What meets the trouble: a request such as `POST /restart`, `etcd KEY`, `sql`, `ssh`, or `http` for a command that makes its own
   * connections. The test fails if the command gives up before that.
   */
  readonly sends: string;
  /** The response that accepts the request, for a command that must then wait for the outcome. */
  readonly accepted?: readonly [status: number, body: unknown];
  /** The responses to the requests that come before. Every other request meets the trouble too. */
  readonly responses?: Readonly<Record<string, unknown>>;
  /** Replaces keys of the cluster in etcd. */
  readonly keys?: Readonly<Record<string, unknown>>;
  /** Added to the key of the replica, pg2. */
  readonly replica?: object;
  readonly typed?: readonly string[];
  readonly files?: Readonly<Record<string, string>>;
}

export interface Outcome {
  readonly code: number;
  readonly output: string;
  readonly sent: readonly string[];
}

const PREFIX = '/service/shop/';
/** Written on the side. A command goes on without them. */
const RECORDS = /^kornak\/(features\/operations\/|audit)/;
const SSL_REQUEST_BYTES = 8;

/** The host's name is the directory of its run, which has a file named after the trouble. */
const FAKE_SSH = `#!/bin/bash
[[ " $* " != *' -O exit '* ]] || exit 0
dir=$RUNS/\${*: -2:1}
touch "$dir/ssh-called"
[ -e "$dir/refusal" ] || { echo 'ssh: connect to host: Connection timed out' >&2; exit 255; }
echo 'sudo: a password is required' >&2
exit 1
`;

export class TroubledClusters {
  readonly #root = mkdtempSync(join(tmpdir(), 'kornak-outcomes-'));
  #count = 0;

  /** The variables that the commands need. */
  readonly environment = { RUNS: this.#root, PATH: `${this.#root}:${process.env['PATH']}`, PGPASSWORD: 'secret' };

  constructor() {
    // As root, psql runs as postgres.
    chmodSync(this.#root, 0o755);
    writeFileSync(join(this.#root, 'ssh'), FAKE_SSH, { mode: 0o755 });
  }

  remove(): void {
    rmSync(this.#root, { recursive: true, force: true });
  }

  async run(row: Row, trouble: Trouble): Promise<Outcome> {
    const name = `run${(this.#count += 1)}`;
    const dir = join(this.#root, name);
    const sent: string[] = [];
    const servers = [await listening(postgres(trouble, sent)), await listening(http(trouble, sent))] as const;
    const ports = { sql: portOf(servers[0]), http: portOf(servers[1]) };
    const files = { ...filesFor(name, dir, ports), ...row.files, [trouble]: '' };
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(join(dir, path, '..'), { recursive: true });
      writeFileSync(join(dir, path), text);
    }
    const terminal = Object.assign(new FakeTerminal(row.typed), {
      sleepsLeft: Infinity,
      nowMs: Date.now(),
      divert: () => undefined,
    });
    terminal.files = Object.fromEntries(Object.entries(files).map(([path, text]) => [join(dir, path), text]));
    const session: Session = {
      terminal,
      isStrict: true,
      scope: 'shop',
      ownApiUrl: 'https://pg1.test:8008/patroni',
      dcs: etcdDcs(new TroubledStore(row, trouble, sent, ports.sql), 'service'),
      callApi: members(row, trouble, sent),
    };
    const code = await exitCodeFor(
      row.line.replaceAll('DIR', dir).replace('HOST', name).replace('ADDRESS', `127.0.0.1:${ports.http}`).split(' '),
      session,
    );
    for (const server of servers) server.close();
    if (existsSync(join(dir, 'ssh-called'))) sent.push('ssh');
    return { code, sent, output: [...terminal.outLines, ...terminal.talkLines].join('\n') };
  }
}

async function exitCodeFor(argv: readonly string[], session: Session): Promise<number> {
  const { terminal } = session;
  let code = 0;
  const done = (exitCode: number): void => void (code = exitCode);
  const program = ctlProgram({ terminal, ownVersion: () => '', open: () => Promise.resolve(session), done });
  try {
    await program.enablePositionalOptions(hasOwnLetters(argv)).parseAsync(argv, { from: 'user' });
    return code;
  } catch (error) {
    return exitCodeOf(error, terminal);
  }
}

function filesFor(host: string, dir: string, ports: Record<'sql' | 'http', number>): Record<string, string> {
  const member = `scope: shop
name: pg1
restapi: {listen: '127.0.0.1:${ports.http}'}
postgresql:
  listen: 127.0.0.1:${ports.sql}
  data_dir: ${dir}/data
  authentication: {superuser: {username: postgres, password: secret}, replication: {username: replicator, password: secret}}
`;
  return {
    'cluster.yml': `cluster: shop\nnodes:\n  pg1: {address: 192.0.2.1, ssh_host: ${host}}\n`,
    'member.yml': `${member}etcd3: {host: '127.0.0.1:${ports.http}'}\n`,
    'patroni.yml': `${member}etcd: {host: '127.0.0.1:${ports.http}'}\n`,
  };
}

function members({ responses = {}, sends, accepted }: Row, trouble: Trouble, sent: string[]): Session['callApi'] {
  const answer = (status: number, body: unknown): ApiReply => ({
    kind: 'answered',
    status,
    body: JSON.stringify(body),
    feature: 'any',
  });
  const reply = ({ method, url }: ApiCall): ApiReply => {
    const request = `${method} ${new URL(url).pathname}`;
    const isGone = trouble === 'abandonment' && sent.includes(sends);
    if (!isGone && request in responses) return answer(200, responses[request]);
    sent.push(request);
    if (trouble === 'refusal') return answer(409, { code: 'KN0001', message: 'no', hint: 'none' });
    if (trouble === 'abandonment' && !isGone && request === sends && accepted !== undefined) return answer(...accepted);
    return { kind: 'late', why: 'no answer in time' };
  };
  return (call) => Promise.resolve(reply(call));
}

class TroubledStore extends FakeStore {
  readonly #isTroubled: (key: string) => boolean;
  readonly #trouble: Trouble;
  readonly #sent: string[];

  constructor({ keys, replica, sends }: Row, trouble: Trouble, sent: string[], sqlPort: number) {
    super(new FakeClock());
    this.#isTroubled = (key) => !RECORDS.test(key) || sends === `etcd ${key}`;
    this.#trouble = trouble;
    this.#sent = sent;
    const member = (name: string, role: string, more?: object): object => ({
      conn_url: `postgres://127.0.0.1:${sqlPort}/postgres`,
      api_url: `https://${name}.test:8008/patroni`,
      state: 'running',
      role,
      timeline: 1,
      xlog_location: 67_108_960,
      kornak: { protocol: 1, can: [REQUIRE_STANDBY_CAPABILITY] },
      ...more,
    });
    const all = {
      initialize: '7711251641445478941',
      config: { ttl: 30, loop_wait: 10 },
      leader: 'pg1',
      'members/pg1': member('pg1', 'primary'),
      'members/pg2': member('pg2', 'replica', { replication_state: 'streaming', ...replica }),
      ...keys,
    };
    for (const [key, value] of Object.entries(all))
      this.write(PREFIX + key, typeof value === 'string' ? value : JSON.stringify(value));
  }

  override txn(txn: Txn): Promise<TxnOutcome> {
    const written = txn.success
      .filter((op) => op.kind !== 'read')
      .map((op) => ('key' in op ? op.key : `${op.prefix}*`));
    const troubled = written.map((key) => key.slice(PREFIX.length)).filter(this.#isTroubled);
    if (troubled.length === 0) return super.txn(txn);
    this.#sent.push(...troubled.map((key) => `etcd ${key}`));
    const isRefused = this.#trouble === 'refusal';
    return Promise.resolve(
      isRefused ? { kind: 'notDone', why: 'permission denied' } : { kind: 'unknown', why: 'no answer' },
    );
  }
}

function postgres(trouble: Trouble, sent: string[]): Server {
  const fields = Buffer.from('SFATAL\0C28P01\0Mpassword authentication failed\0\0');
  const refusal = Buffer.concat([Buffer.from([0x45, 0, 0, 0, fields.length + 4]), fields]);
  const serve = (socket: Socket, bytes: Buffer): unknown => {
    if (bytes.length === SSL_REQUEST_BYTES) return socket.write('N');
    sent.push('sql');
    return trouble === 'refusal' ? socket.end(refusal) : socket.end();
  };
  return createServer((socket) =>
    socket.on('error', () => undefined).on('data', (bytes) => serve(socket, Buffer.from(bytes))),
  );
}

function http(trouble: Trouble, sent: string[]): Server {
  return createHttpServer((request, response) => {
    sent.push('http');
    if (trouble === 'refusal')
      response.writeHead(403, { connection: 'close' }).end('{"code": 7, "message": "permission denied"}');
    else request.socket.destroy();
  });
}

async function listening(server: Server): Promise<Server> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server;
}

function portOf(server: Server): number {
  return (server.address() as AddressInfo).port;
}
