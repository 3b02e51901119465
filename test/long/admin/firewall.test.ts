import { expect, test } from 'vitest';
import type { Host } from '../../../src/local/network/host.ts';
import { namespacesMissing } from '../../../lab/network/namespaces.ts';
import { findProgram } from '../../../src/local/process/launch.ts';
import { run, runChecked } from '../../../src/local/process/run.ts';
import { firewallText } from '../../../src/features/admin/firewall/formats.ts';
import { firewallRules } from '../../../src/features/admin/firewall/rules.ts';
import { ownCluster, startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';

const isMissing = namespacesMissing() !== undefined || findProgram('nft') === undefined;
const PORTS = [5432, 8008, 2379, 2380];

/** From this process, which is on the cluster's network but is not one of its hosts, or from inside `from`. */
async function connects(to: Host, port: number, from?: Host): Promise<boolean> {
  return (
    (await run([...(from?.enter ?? []), 'timeout', '2', 'bash', '--norc', '-c', `: </dev/tcp/${to.address}/${port}`]))
      .code === 0
  );
}

test.skipIf(isMissing)(
  'with the nftables rules, the cluster fails over and another host is refused (needs root and nft)',
  async () => {
    const cluster = await ownCluster({ namespaces: true, dcs: { synchronous_mode: true } });
    const [leader] = await startMembers(cluster);
    const reachable = (to: Host, from?: Host) => Promise.all(PORTS.map((port) => connects(to, port, from)));
    const listen = `require('net').createServer((socket) => socket.destroy()).listen(22)`;
    cluster.network.start(leader.host, [process.execPath, '-e', listen], `${cluster.dir}/port-22.log`);
    await until('the SSH port is open', () => connects(leader.host, 22));
    expect(await reachable(leader.host)).toEqual(PORTS.map(() => true));

    // The lab's own connections use a separate network.
    const control = leader.host.controlAddress.replace(/\d+$/, '0/24');
    for (const { name, host } of cluster.members) {
      const printed = await leader.ctl('firewall', '--format=nftables', `--host=${name}`, `--admin=${control}`);
      expect(printed).toMatchObject({ code: 0 });
      for (let times = 0; times < 2; times += 1)
        await runChecked([...host.enter, 'nft', '-f', '-'], { input: printed.stdout });
    }
    const refused = await Promise.all(cluster.members.map(({ host }) => reachable(host)));
    expect(refused.flat()).not.toContain(true);
    expect(await connects(leader.host, 22)).toBe(true);
    for (const { host } of cluster.others(leader))
      expect(await reachable(leader.host, host)).toEqual(PORTS.map(() => true));

    await cluster.synchronous();
    const writer = await startWriter(cluster);
    await writer.acknowledges();
    await leader.killNode();
    await cluster.primary(60_000, leader);
    leader.start();
    await cluster.healthy(90_000);
    await writer.acknowledges();
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
  },
);

test.skipIf(isMissing || findProgram('ufw') === undefined)(
  'ufw puts a client that is added later before the deny rule (needs ufw)',
  async () => {
    const hosts = [{ name: 'a', addresses: ['10.0.0.1'], ports: [{ service: 'postgresql', port: 5432 }] }] as const;
    const script = (clients: readonly string[]) =>
      firewallRules({ hosts, clients }).map((host) => firewallText(host, 'ufw'));
    // ufw stays inactive, in a network namespace of its own and with a private copy of its files.
    const isolate = ['mount -t tmpfs none /run', 'cp -a /etc/ufw /run/copy', 'mount --bind /run/copy /etc/ufw'];
    const input = [...isolate, ...script([]), ...script(['10.1.0.0/16', 'fd00::/64']), 'ufw show added'].join('\n');
    const added = (await runChecked(['unshare', '--net', '--mount', 'sh', '-e'], { input })).match(/^ufw .*/gm) ?? [];
    const at = (text: string): number => added.findIndex((line) => line.includes(text));
    expect(added).toHaveLength(5);
    expect(at('from 10.1.0.0/16')).toBeGreaterThanOrEqual(0);
    expect(at('from 10.1.0.0/16')).toBeLessThan(at('deny 5432'));
    expect(at('allow 22/tcp')).toBeGreaterThanOrEqual(0);
  },
);
