// The installed cluster, with a pager on the application's machine.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { InstalledCluster } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import type { Notification } from '../../../src/features/alerts/channels/notification.ts';
import { PROBE_STATUS, type ProbeStatus } from '../../../src/features/probe/status.ts';
import { launch } from '../../../src/local/process/launch.ts';
import { until } from '../../../src/local/wait.ts';

export const WITHIN_MS = 90_000;
export const PAGER = 'channels: [{ webhook: { url: "http://10.0.0.5:9000/" } }]';

const RECEIVER = `require('node:http').createServer(async (request, response) => {
  const body = await require('node:stream/consumers').json(request);
  require('node:fs').appendFileSync(process.argv[1], JSON.stringify(body) + '\\n');
  response.end();
}).listen(9000)`;

type Step = () => Promise<unknown>;

export class ProbedCluster {
  #cluster: InstalledCluster | undefined;

  /** Registers the hooks that create and remove the cluster. `more` is added to its cluster file. */
  constructor(more: string) {
    beforeAll(async () => {
      this.#cluster = await InstalledCluster.create(more);
      writeFileSync(this.#pagesFile, '');
      const command = [...this.cluster.app.launchPrefix, process.execPath, '-e', RECEIVER, this.#pagesFile];
      launch({ command, orphanSignal: 'KILL' });
      await this.allWork();
    }, 300_000);
    afterAll(() => this.#cluster?.remove(), 60_000);
  }

  get cluster(): InstalledCluster {
    if (this.#cluster === undefined) throw new Error('the cluster has not been created');
    return this.#cluster;
  }

  get #pagesFile(): string {
    return join(this.cluster.dir, 'pages.log');
  }

  pages(): readonly Notification[] {
    const lines = readFileSync(this.#pagesFile, 'utf8').split('\n').slice(0, -1);
    return lines.map((line) => JSON.parse(line) as Notification);
  }

  async status(): Promise<ProbeStatus> {
    const node = await this.cluster.primary();
    const curl = 'curl -sSf --cacert /etc/kornak/tls/ca.crt -u "kornak:$(cat /etc/kornak/secrets/restapi.password)"';
    return PROBE_STATUS.parse(JSON.parse(await node.run(`${curl} https://${node.address}:8008/kornak/probe/status`)));
  }

  statusWhen(what: string, holds: (status: ProbeStatus) => boolean): Promise<ProbeStatus> {
    const check = async (): Promise<ProbeStatus> => {
      const status = await this.status();
      if (!holds(status)) throw new Error(JSON.stringify(status));
      return status;
    };
    return until(what, check, WITHIN_MS);
  }

  allWork(): Promise<ProbeStatus> {
    return this.statusWhen(
      'every endpoint works',
      ({ endpoints, commit_failure: commit, history }) =>
        endpoints.length > 0 &&
        endpoints.every(({ state }) => state === 'ok') &&
        commit === undefined &&
        history?.outages.at(-1)?.ended_at !== null,
    );
  }

  /** Expects a page, a critical check and an outage with this cause, and no failover. */
  async expectOutage(cause: RegExp, fault: Step, repair: Step): Promise<void> {
    const primary = await this.cluster.primary();
    const earlier = this.pages().length;
    const page = (status: string) => {
      const find = () =>
        this.pages().find((it, at) => at >= earlier && it.alert === 'writes_failing' && it.status === status);
      return until(`the pager gets "${status}"`, find, WITHIN_MS);
    };
    await fault();
    const faultMs = performance.now();
    try {
      await this.statusWhen('the probe reports it', (status) =>
        cause.test(JSON.stringify({ ...status, history: null })),
      );
      const check = await until('check names the cause', async () => {
        const result = await primary.try('kornakctl check --timeout 30');
        return result.code === 2 && cause.test(result.stdout) && result;
      });
      console.info(`${((performance.now() - faultMs) / 1000).toFixed(1)} s after the fault: ${check.stdout}`);
      const firing = await page('firing');
      expect(firing.severity).toBe('critical');
      expect(firing.summary).toMatch(cause);
    } finally {
      await repair();
    }
    expect((await this.allWork()).history?.outages.at(-1)?.cause).toMatch(cause);
    await page('resolved');
    expect(await primary.sql('SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)')).toBe('00000001');
  }

  /** Waits until a replica probes. */
  async prober(): Promise<InstalledNode> {
    const { name } = await this.cluster.primary();
    const { prober } = await this.statusWhen('a replica probes', (status) => ![null, name].includes(status.prober));
    return this.cluster.at(prober ?? '');
  }

  /** The sum of the metric's samples. */
  async metric(node: InstalledNode, name: string): Promise<number> {
    const lines = (await this.cluster.api(node, '/metrics')).split('\n').filter((line) => line.startsWith(`${name}{`));
    return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }

  /** Waits until the probe has logged in this many times more. */
  async logins(count: number): Promise<void> {
    const node = await this.prober();
    const read = (): Promise<number> => this.metric(node, 'kornak_probe_successes_total');
    const before = await until('the probe has metrics', async () => (await read()) || undefined);
    await until(`the probe has logged in ${count} times`, async () => (await read()) >= before + count, WITHIN_MS);
  }
}
