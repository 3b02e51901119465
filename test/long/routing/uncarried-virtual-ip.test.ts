// Setup's check of the virtual IP, on routed hosts in network namespaces.
import { expect, onTestFinished, test } from 'vitest';
import { Workspace } from '../../../lab/cluster/workspace.ts';
import { namespacesMissing, Network } from '../../../lab/network/namespaces.ts';
import { run } from '../../../src/local/process/run.ts';
import { virtualIpReachProblem } from '../../../src/setup/observe/virtual-ip-reach.ts';
import type { Shell } from '../../../src/setup/remote/shell.ts';
import { decode } from '../../unit/setup/fixtures.ts';

const ADDRESS = '10.0.9.100';

test.skipIf(namespacesMissing()).each([
  ['the network carries it', [ADDRESS], 1, undefined],
  ['only its holder reaches it', [], 1, expect.stringContaining('a has it, but no other')],
  ['every host has it', [], 3, expect.stringContaining('a, b, c all have it')],
])('the virtual IP when %s', async (_, floating, holders, expected: unknown) => {
  const spec = decode(`cluster: shop\nnodes: {a: 10.0.1.2, b: 10.0.2.2, c: 10.0.3.2}\nproxy: {virtual_ip: ${ADDRESS}}`);
  const workspace = await Workspace.create(false);
  onTestFinished(() => workspace.remove());
  const addresses = spec.hosts.map(({ address }) => address);
  const network = await Network.createRouted(workspace.name, addresses, floating);
  for (const host of network.hosts.slice(0, holders))
    await network.run(host, ['ip', 'addr', 'add', ADDRESS, 'dev', 'eth0']);
  const shellFor = ({ address }: { readonly address: string }) => {
    const { enter } = network.hosts[addresses.indexOf(address)] ?? expect.unreachable();
    return {
      run: async (input: string) => ({ kind: 'exited', ...(await run([...enter, 'bash', '-eu'], { input })) }),
    } as unknown as Shell;
  };
  expect((await virtualIpReachProblem(spec.hosts, { spec, shellFor }, 0))?.message).toEqual(expected);
});
