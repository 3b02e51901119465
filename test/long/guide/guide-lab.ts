// The machines that docs/guide.md asks the reader to have.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Machine } from '../../../lab/machines/machine.ts';
import { LAB_PACKAGE, machineAddress, MachineRoom } from '../../../lab/machines/machines.ts';
import { LAB_NODE } from '../../../lab/machines/packages.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { until } from '../../../src/local/wait.ts';
import { type GuideStep, QUESTION } from '../../support/guide.ts';
import { hasBothStandbys, type MemberRow } from '../../support/setup-lab.ts';

const MACHINES = ['ops', 'pg1', 'pg2', 'pg3'];

const WEBHOOK_RECEIVER = `require('node:http').createServer(async (request, response) => {
  console.log(await require('node:stream/consumers').text(request));
  response.end();
}).listen(9000, '${machineAddress('ops')}')`;

/** Appends the body of each request to /tmp/notifications. */
export async function startReceiver(ops: Machine): Promise<void> {
  const script = `cat > /tmp/receiver.cjs; ${LAB_NODE} /tmp/receiver.cjs </dev/null >/tmp/notifications 2>/dev/null &`;
  await ops.run(script, WEBHOOK_RECEIVER);
}

export interface Outcome {
  readonly code: number;
  /** Standard output and standard error, as a terminal shows them. */
  readonly output: string;
}

export class GuideLab {
  readonly room: MachineRoom;
  #hasNextVersion = false;

  static async create(): Promise<GuideLab> {
    const lab = new GuideLab(await MachineRoom.create(MACHINES, { bare: MACHINES }));
    const { version } = JSON.parse(readFileSync(join(PACKAGE_ROOT, 'package.json'), 'utf8')) as { version: string };
    await lab.room.at('ops').run(
      `cp ${LAB_PACKAGE} kornak_${version}_$(dpkg --print-architecture).deb
      apt-get -qq install postgresql-client-${lab.room.postgresVersion}`,
    );
    await startReceiver(lab.room.at('ops'));
    return lab;
  }

  private constructor(room: MachineRoom) {
    this.room = room;
  }

  /** Variables last from one command to the next, as in a login shell. */
  async run({ host, command, input, options }: GuideStep): Promise<Outcome> {
    const machine = this.room.at(host === 'primary' ? await this.#primary() : host);
    const line = options.interrupt === undefined ? command : `timeout --preserve-status --signal=INT 10 ${command}`;
    const { code, stdout } = await machine.try(
      `exec 2>&1; touch /tmp/variables; . /tmp/variables; trap 'export -p > /tmp/variables' EXIT; set -a -o pipefail\n${line}`,
      input,
    );
    // A pipe does not echo the answers.
    const answers = input.split('\n');
    return { code, output: stdout.replaceAll(QUESTION, () => `${QUESTION}${answers.shift()}\n`) };
  }

  async offerNextVersion(): Promise<void> {
    if (this.#hasNextVersion) return;
    await this.room.publishNextPostgres();
    await Promise.all(this.room.machines.map((machine) => machine.run('apt-get -qq update')));
    this.#hasNextVersion = true;
  }

  async waitUntilHealthy(): Promise<void> {
    await until(
      'both replicas stream, and are synchronous',
      async () => hasBothStandbys(await this.#members()),
      60_000,
    );
  }

  /** What the webhook has received, such as `member_down firing`. */
  async notifications(): Promise<readonly string[]> {
    const lines = (await this.room.at('ops').run('cat /tmp/notifications')).split('\n').filter(Boolean);
    return lines
      .map((line) => JSON.parse(line) as { alert: string; status: string })
      .map(({ alert, status }) => `${alert} ${status}`);
  }

  async #members(): Promise<readonly MemberRow[]> {
    return JSON.parse(await this.room.at('pg1').run('kornakctl list --json')) as readonly MemberRow[];
  }

  async #primary(): Promise<string> {
    const leader = (await this.#members()).find(({ Role }) => Role === 'Leader');
    if (leader === undefined) throw new Error('the cluster has no leader');
    return leader.Member;
  }
}
