// Notices a network that does not carry the virtual IP. Its holder reaches the address on any network.
import { setTimeout as sleep } from 'node:timers/promises';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Problem } from '../../errors/problem.ts';
import type { Host } from '../cluster-file/cluster-spec.ts';
import { accessProblem, type Observer } from './observe.ts';
import { probeHost } from './probe.ts';

const ANSWER_MS = 30_000;
/** Long enough for the hosts to agree on one holder. */
const SETTLE_MS = 3_000;

/** A problem if some host has the address and no other reaches it, twice in a row. Doctor reports an unheld address. */
export async function virtualIpReachProblem(
  hosts: readonly Host[],
  { spec, shellFor }: Pick<Observer, 'spec' | 'shellFor'>,
  settleMs = SETTLE_MS,
): Promise<Problem | undefined> {
  const { virtualIp: address, writePort: port } = spec.proxy;
  const clients = hosts.filter(({ roles }) => roles.some((role) => role !== 'etcd'));
  if (address === undefined || clients.length < 2) return undefined;

  const viewOf = async (host: Host): Promise<'holds' | 'reaches' | 'blocked'> => {
    const held = await shellFor(host).run(`ip -o address show to ${address}`, ANSWER_MS);
    if (held.kind !== 'exited') throw new KornakError(accessProblem(host, held));
    if (held.stdout.trim() !== '') return 'holds';
    const probe = await probeHost(shellFor(host), [{ address, port, mustListen: false }]);
    if (!('blocked' in probe)) throw new KornakError(accessProblem(host, probe));
    return probe.blocked.length === 0 ? 'reaches' : 'blocked';
  };
  const check = async (): Promise<Problem | undefined> => {
    const views = await Promise.all(clients.map(viewOf));
    const holders = clients.filter((_, index) => views[index] === 'holds').map(({ name }) => name);
    if (holders.length === 0 || views.includes('reaches')) return undefined;
    const reason =
      holders.length === 1
        ? `${holders[0]} has it, but no other host reaches it`
        : `${holders.join(', ')} all have it, so VRRP (IP protocol 112) does not pass between them`;
    return SETUP_ERRORS.virtualIpNotCarried({ address, reason });
  };

  if ((await check()) === undefined) return undefined;
  await sleep(settleMs);
  return check();
}
