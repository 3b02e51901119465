// What the hosts remember of `setup recover`.
import { z } from 'zod';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { storedFile } from '../../system/stored-file.ts';
import { type Host, hostLabel } from '../cluster-file/cluster-spec.ts';
import type { LeavingHost } from './facts.ts';
import { PATHS } from '../render/layout.ts';
import { RECORDED_HOSTS } from '../render/manifest.ts';

export const RECORD_PATH = PATHS.recovery;

const RECORD = z.object({
  version: z.literal(1),
  id: z.string().regex(/^\w+$/),
  isFinished: z.boolean(),
  lost: RECORDED_HOSTS,
  /** Of the cluster's keys in etcd. */
  prefix: z.string(),
  postgresPort: z.number(),
  /** What may be lost. A repeated run can no longer tell that from etcd. */
  loss: z.string(),
});
export const RECOVERY_FILE = storedFile({
  version: 1,
  schema: RECORD,
  ifUnreadable: SETUP_ERRORS.foreignFile,
  layout: 'indented',
});

/** Every host has it while a recovery runs, and afterwards for as long as a lost machine may return. */
export type RecoveryRecord = z.infer<typeof RECORD>;

/** The newest record of any of the hosts. Throws Refusal if one is damaged, or has another version. */
export function recordOn(hosts: readonly LeavingHost[]): RecoveryRecord | undefined {
  const records = hosts.flatMap(
    (host) => RECOVERY_FILE.parse(host.facts?.files.get(RECORD_PATH)?.content, RECORD_PATH, hostLabel(host)) ?? [],
  );
  return records.toSorted((a, b) => b.id.localeCompare(a.id) || Number(a.isFinished) - Number(b.isFinished))[0];
}

export function isFencedBy(survivor: LeavingHost, { address }: Host): boolean {
  return recordOn([survivor])?.lost.some((host) => host.address === address) === true;
}
