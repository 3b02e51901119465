// The virtual IP of a cluster from `kornakctl setup`, as one member sees it.
import { stat } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { z } from 'zod';
import { lateText } from '../../../client/time-limits.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { storedFile } from '../../../system/stored-file.ts';
import { tryConnecting } from '../../../system/tcp-probe.ts';
import { exists } from '../../../system/write-file.ts';
import { fromDisk } from './from-disk.ts';
import type { VirtualIpFacts } from './inspection.ts';

/** Setup writes it on every database node. */
export const VIRTUAL_IP_FILE = '/etc/kornak/virtual-ip.json';
/** systemd removes it when keepalived stops. */
export const KEEPALIVED_DIR = '/run/kornak-keepalived';

const CONNECT_MS = 1_500;
const RECORD = z.object({
  address: z.string(),
  port: z.number().int().min(1).max(65_535),
  hosts: z.array(z.string()),
});
export const VIRTUAL_IP_RECORD = storedFile({ version: 1, schema: RECORD, ifUnreadable: 'ignore', layout: 'line' });

/** Undefined if the cluster has none. */
export async function inspectVirtualIp(): Promise<VirtualIpFacts | undefined> {
  const data = await fromDisk('virtual IP', () => VIRTUAL_IP_RECORD.read(VIRTUAL_IP_FILE));
  if (data === undefined) return undefined;
  const { address, port, hosts } = data;
  const error = await connectError(address, port);
  return {
    address,
    hosts,
    error,
    is_held: hasAddress(address),
    is_keepalived_stopped: (await fromDisk('keepalived', () => exists(KEEPALIVED_DIR))) === false,
  };
}

async function connectError(address: string, port: number): Promise<string | null> {
  const result = await tryConnecting(address, port, CONNECT_MS);
  if (result.kind === 'failed') return reasonOf(result.error);
  return result.kind === 'silent' ? lateText(CONNECT_MS) : null;
}

export function hasAddress(address: string): boolean {
  return Object.values(networkInterfaces())
    .flat()
    .some((each) => each?.address === address);
}

/** The time since setup wrote the address. Infinity if that is unknown. */
export async function virtualIpAgeMs(): Promise<number> {
  const file = await fromDisk('age of the virtual IP', () => stat(VIRTUAL_IP_FILE));
  return file === undefined ? Infinity : Date.now() - file.mtimeMs;
}
