// An operator's machine beside the hosts pg1, pg2 and so on, for tests of `kornakctl setup`.
import type { Machine } from '../../lab/machines/machine.ts';
import { LAB_PACKAGE, machineAddress, MachineRoom, type RoomOptions } from '../../lab/machines/machines.ts';
import type { RunResult } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { missingRows } from '../../src/local/writer/missing-rows.ts';

const IS_VERBOSE = process.env['KORNAK_TEST_VERBOSE'] !== undefined;

export interface SetupLabOptions extends RoomOptions {
  /** The nodes that start with Kornak's package. By default, all that are not bare. */
  readonly withKornak?: readonly number[];
}

export interface MemberRow {
  readonly Member: string;
  readonly Role: string;
  readonly State: string;
}

export interface Installation {
  readonly lab: SetupLab;
  readonly client: Client;
}

/** Whether two replicas stream, and a commit waits for either of them. */
export function hasBothStandbys(members: readonly MemberRow[]): boolean {
  return members.filter(({ Role, State }) => Role === 'Quorum Standby' && State === 'streaming').length === 2;
}

/** pg1 has the address 10.0.0.11. */
export function addressOf(node: number): string {
  return machineAddress(`pg${node}`);
}

export function clusterFile(nodes: readonly number[], more = ''): string {
  return `cluster: shop\nnodes: {${nodes.map((node) => `pg${node}: ${addressOf(node)}`).join(', ')}}\n${more}`;
}

/** Boots `count` hosts and applies `file`, which stays on the operator's machine as cluster.yml. */
export async function installCluster(
  file = clusterFile([1, 2, 3]),
  count = 3,
  options: SetupLabOptions = {},
): Promise<Installation & { readonly output: string }> {
  const lab = await SetupLab.create(count, options);
  try {
    const output = await lab.apply(file);
    return { lab, client: lab.client(output), output };
  } catch (error) {
    await lab.remove();
    throw error;
  }
}

export class SetupLab {
  readonly room: MachineRoom;
  readonly operator: Machine;

  static async create(count: number, options: SetupLabOptions = {}): Promise<SetupLab> {
    const names = Array.from({ length: count }, (_, index) => `pg${index + 1}`);
    const room = await MachineRoom.create(['ops', ...names], options);
    const withKornak =
      options.withKornak?.map((node) => `pg${node}`) ?? names.filter((name) => options.bare?.includes(name) !== true);
    await Promise.all(['ops', ...withKornak].map((name) => room.at(name).run(`dpkg -i ${LAB_PACKAGE}`)));
    return new SetupLab(room);
  }

  private constructor(room: MachineRoom) {
    this.room = room;
    this.operator = room.at('ops');
  }

  node(node: number): Machine {
    return this.room.at(`pg${node}`);
  }

  remove(): Promise<void> {
    return this.room.remove();
  }

  plan(file: string): Promise<RunResult> {
    return this.operator.try(`cat > cluster.yml; kornakctl setup plan cluster.yml --package ${LAB_PACKAGE}`, file);
  }

  tryApply(file: string, flags = '--force'): Promise<RunResult> {
    return this.operator.try(
      `cat > cluster.yml; kornakctl setup apply cluster.yml --package ${LAB_PACKAGE} ${flags}`,
      file,
      IS_VERBOSE ? (text) => process.stderr.write(`${new Date().toISOString().slice(11, 19)} ${text}`) : undefined,
    );
  }

  /** Rejects unless it succeeds. Returns the standard output. */
  async apply(file: string, flags?: string): Promise<string> {
    const { code, stdout, stderr } = await this.tryApply(file, flags);
    if (IS_VERBOSE) console.log(stdout);
    if (code !== 0) throw new Error(`apply exited with code ${code}:\n${stderr}\n${await this.room.logs()}`);
    return stdout;
  }

  async members(node: number): Promise<readonly MemberRow[]> {
    return JSON.parse(await this.node(node).run('kornakctl list --format json')) as readonly MemberRow[];
  }

  /** The number of the primary, as `node` sees it. */
  async leader(node: number): Promise<number> {
    const find = async () =>
      (await this.members(node)).find(({ Role, State }) => Role === 'Leader' && State === 'running');
    return Number((await until('there is a primary', find, 90_000)).Member.slice(-1));
  }

  async etcdMembers(node: number): Promise<readonly string[]> {
    const tls = '--cacert=ca.crt --cert=server.crt --key=server.key';
    const list = await this.node(node).run(
      `cd /etc/kornak/etcd; etcdctl ${tls} --endpoints=https://${addressOf(node)}:2379 member list`,
    );
    return list
      .split('\n')
      .map((line) => line.split(', ')[2] ?? '')
      .toSorted();
  }

  /** A client of the pool on the operator's machine, with the connection string and the password file that `apply` printed. */
  client(output: string): Client {
    const [, url = '', passwordFile = ''] = /(postgresql:\/\/\S+)\nThe password is in (\S+)\.$/m.exec(output) ?? [];
    return new Client(this.operator, url, passwordFile).onPort(6432);
  }
}

export class Client {
  readonly url: string;
  readonly #machine: Machine;
  readonly #passwordFile: string;

  constructor(machine: Machine, url: string, passwordFile: string) {
    this.#machine = machine;
    this.url = url;
    this.#passwordFile = passwordFile;
  }

  /** The same client for another port of the same hosts. */
  onPort(port: number): Client {
    return new Client(this.#machine, this.url.replaceAll(/:(5000|6432)/g, `:${port}`), this.#passwordFile);
  }

  inDatabase(name: string): Client {
    return new Client(this.#machine, this.url.replace(/\/\w+(?=\?|$)/, `/${name}`), this.#passwordFile);
  }

  /** Logs in again and again to write a row, after `startWriting`. The result stops that, and says how it went. */
  async startLoggingIn(): Promise<() => Promise<{ readonly succeeded: number; readonly errors: string }>> {
    const dir = await this.#machine.run('mktemp -d');
    await this.#machine.run(`: > ${dir}/run
      { while [ -e ${dir}/run ]; do
        ${this.#psql('timeout 15')} -c 'UPDATE counted SET n = n WHERE n = 0' && echo || echo "exit code $?" >&2; sleep 0.05
      done >${dir}/succeeded 2>${dir}/errors; : > ${dir}/ended; } </dev/null >/dev/null 2>&1 &`);
    return async () => {
      await this.#machine.run(`rm ${dir}/run`);
      await until('the last login has ended', async () => (await this.#machine.try(`[ -e ${dir}/ended ]`)).code === 0);
      const succeeded = Number(await this.#machine.run(`wc -l < ${dir}/succeeded`));
      return { succeeded, errors: await this.#machine.run(`cat ${dir}/errors`) };
    };
  }

  sql(text: string): Promise<string> {
    return this.#machine.run(this.#psql(), text);
  }

  /**
   * Inserts rising numbers in the background, and records each one whose commit was acknowledged. A session ends after 50 inserts
   * or at its first error.
   */
  async startWriting(): Promise<void> {
    await this.sql('CREATE TABLE counted (n int PRIMARY KEY)');
    const script = String.raw`: > acknowledged; : > failures; touch writing; first=0
      while [ -e writing ]; do
        for ((n = first; n < first + 50; n++)); do
          printf '%s\n' "INSERT INTO counted VALUES ($n);" "\echo $n" 'DO $$BEGIN PERFORM pg_sleep(0.03); END$$;'
        done | ${this.#psql('timeout 15')} >> acknowledged || { date +%T >> failures; sleep 0.3; }
        first=$((first + 50))
      done </dev/null >writer.log 2>&1 &`;
    await this.#machine.run(script);
    await this.acknowledges();
  }

  /** Waits for a commit that starts after this call. */
  async acknowledges(): Promise<void> {
    const before = (await this.#acknowledged()).length;
    await until('a write is acknowledged', async () => (await this.#acknowledged()).length > before + 1, 90_000);
  }

  /** The acknowledged numbers that the primary does not have. */
  async lost(): Promise<readonly string[]> {
    const acknowledged = await this.#acknowledged();
    if (IS_VERBOSE)
      console.log(`${acknowledged.length} commits; sessions failed at: ${await this.#machine.run('xargs < failures')}`);
    return missingRows(acknowledged, (await this.sql('SELECT n FROM counted')).split('\n'));
  }

  async #acknowledged(): Promise<readonly string[]> {
    return (await this.#machine.run('cat acknowledged')).split('\n').filter(Boolean);
  }

  #psql(prefix = ''): string {
    return `PGPASSWORD=$(cat ${this.#passwordFile}) ${prefix} /usr/lib/postgresql/*/bin/psql -XAtqw -v ON_ERROR_STOP=1 "${this.url}"`;
  }
}
