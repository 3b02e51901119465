// The connection string that setup prints, while its first node is in trouble. The cluster has no firewall.
import { beforeAll, describe, expect, it } from 'vitest';
import { until } from '../../../../src/local/wait.ts';
import { addressOf, type Client, type Installation, type SetupLab } from '../../../support/setup-lab.ts';

const NODES = [1, 2, 3];
const WRITE = 'CREATE TEMP TABLE t () ON COMMIT DROP';
/** Longer than three failed checks and the gate's 10 s together. */
const OUTAGE_S = 25;

export function describeBadNode(installed: () => Installation): void {
  describe('clients with a list of hosts', { timeout: 300_000 }, () => {
    let lab: SetupLab;
    let client: Client;

    beforeAll(() => void ({ lab, client } = installed()));

    const onAll = (script: string) => Promise.all(NODES.map((node) => lab.node(node).run(script)));
    /** A script that prints the ports of a node that accept no connection. */
    const probe = (node: number): string =>
      `for port in 5000 6432 5432 8008; do (: </dev/tcp/${addressOf(node)}/$port) 2>/dev/null || echo $port; done`;
    const firstRefuses = (ports: string) =>
      until(
        `the first node refuses "${ports}"`,
        async () => (await lab.operator.run(`${probe(1)} | xargs`)) === ports,
        90_000,
      );

    it('skip a node whose HAProxy is down', async () => {
      await lab.node(1).run('systemctl stop kornak-haproxy');
      await firstRefuses('5000 6432');
      await client.sql(WRITE);
      await lab.node(1).run('systemctl start kornak-haproxy');
      await firstRefuses('');
    });

    it('find every port open during an etcd outage in failsafe mode, also where the router is down', async () => {
      const primary = await lab.leader(1);
      await lab.node(2).run('systemctl stop kornak-router');
      await onAll('systemctl stop kornak-etcd');
      const watch = `while [ $SECONDS -lt ${OUTAGE_S} ]; do ${NODES.map(probe).join('; ')}; sleep 1; done`;
      expect(await lab.operator.run(watch)).toBe('');
      await client.sql(WRITE);
      await onAll('systemctl start kornak-etcd kornak-router');
      expect(await lab.leader(1)).toBe(primary);
    });

    it('skip a node that is cut off from its peers, which reopens although its router has stopped meanwhile', async () => {
      const chain = (hook: string, field: string): string =>
        `chain ${hook} { type filter hook ${hook} priority 0; ip ${field} { ${addressOf(2)}, ${addressOf(3)} } drop; };`;
      await lab.node(1).run(`nft 'table inet cut { ${chain('input', 'saddr')} ${chain('output', 'daddr')} }'`);
      await firstRefuses('5000 6432');
      await until('a write succeeds', () => client.sql(WRITE), 60_000);
      await lab.node(1).run('systemctl stop kornak-router');
      for (const port of [6432, 5000, 6432, 5000]) await client.onPort(port).sql(WRITE);
      await lab.node(1).run('nft delete table inet cut');
      await firstRefuses('');
      await lab.node(1).run('systemctl start kornak-router');
    });
  });
}
