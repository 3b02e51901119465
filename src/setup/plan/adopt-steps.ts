// The steps that only an adoption has, and what they leave on a host for the next run.
import { z } from 'zod';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { ADOPT_ERRORS } from '../../errors/features/adopt.ts';
import { storedFile } from '../../system/stored-file.ts';
import { binDir, UNITS } from '../render/layout.ts';

const OLD_NODE = z.object({
  name: z.string(),
  agentUnit: z.string().optional(),
  /** The units that must never start or stop the server again. */
  units: z.array(z.string()),
  debianCluster: z.string(),
  /** The files that the server reads until its next restart. */
  files: z.object({ config: z.string(), hba: z.string(), ident: z.string() }),
});

/** On every node that had the data, from before setup writes its first file until the last step. */
const ADOPTION_RECORD = z.object({
  version: z.literal(1),
  agent: z.enum(['Patroni', 'Kornak']).optional(),
  changesStore: z.boolean(),
  /** The primary is first. */
  nodes: z.array(OLD_NODE),
});
export const ADOPTION_FILE = storedFile({
  version: 1,
  schema: ADOPTION_RECORD,
  ifUnreadable: ({ path }) => ADOPT_ERRORS.unfinished({ reason: `${path} has an unknown format` }),
  layout: 'line',
});

export type OldNode = z.infer<typeof OLD_NODE>;
export type AdoptionRecord = z.infer<typeof ADOPTION_RECORD>;

/** The suffix of the copy of each file that an adoption replaces. */
export const KEPT = '.before-kornak';

/** Prints the major version of the ICU that PostgreSQL uses. */
export function icuCommand(version: number): string {
  return String.raw`ldd ${binDir(version)}/postgres | sed -n 's/^\s*libicui18n\.so\.\([0-9]*\).*/\1/p'`;
}

export function handedOverMark(systemId: string): string {
  return `/var/lib/kornak-setup/adopted-${systemId}`;
}

/** What a node must have. */
export interface Needs {
  readonly icu: string;
  readonly files: readonly string[];
  readonly directories: readonly string[];
  readonly emptyDirectories: readonly string[];
}

export type AdoptAction =
  | { readonly kind: 'checkNeeds'; readonly needs: Needs }
  | { readonly kind: 'beginAdoption'; readonly record: AdoptionRecord }
  | { readonly kind: 'checkEtcdIsFree' }
  | { readonly kind: 'checkSlots'; readonly names: readonly string[] }
  | { readonly kind: 'systemRoles' }
  | { readonly kind: 'startMigration' }
  /** `configPath` is a member's file that names the cluster's etcd. */
  | { readonly kind: 'pauseCluster'; readonly configPath: string; readonly patch: JsonRecord }
  | { readonly kind: 'stopOldAgent'; readonly old: OldNode }
  | { readonly kind: 'keepFiles'; readonly paths: readonly string[] }
  /** `config` becomes the dynamic configuration of a server that had no agent. */
  | { readonly kind: 'takeOver'; readonly old: OldNode; readonly config: JsonRecord | undefined }
  | { readonly kind: 'resumeCluster'; readonly changesStore: boolean }
  | { readonly kind: 'restartInPlace'; readonly reasons: readonly string[]; readonly isPrimary: boolean }
  | { readonly kind: 'waitSlots'; readonly candidate: string }
  /** Without `candidate`, it only makes its host the primary again. */
  | { readonly kind: 'switchAndReturn'; readonly candidate: string | undefined; readonly reasons: readonly string[] }
  | { readonly kind: 'waitArchive' }
  | { readonly kind: 'retireOld'; readonly old: OldNode }
  | { readonly kind: 'endAdoption' };

type Titles = { readonly [Kind in AdoptAction['kind']]: (action: AdoptAction & { readonly kind: Kind }) => string };

export const ADOPT_TITLES: Titles = {
  checkNeeds: () => 'check its ICU version, and the libraries, files and directories that the database needs',
  beginAdoption: () => 'record the start of the adoption',
  checkEtcdIsFree: () => 'check that etcd has no cluster of this name',
  checkSlots: () => 'check that it still has the same replication slots',
  systemRoles: () => "create Kornak's roles, and set a password only for those that have none",
  startMigration: () => 'pause Patroni, and copy its configuration to etcd v3',
  pauseCluster: () => 'turn automatic failover off, and store the settings in etcd',
  stopOldAgent: ({ old }) => `stop and disable ${old.agentUnit} (PostgreSQL keeps running)`,
  keepFiles: ({ paths }) => `rename ${paths.join(', ')} to *${KEPT}`,
  takeOver: () => `hand the server over to ${UNITS.agent} (PostgreSQL keeps running)`,
  resumeCluster: () => 'turn automatic failover on',
  restartInPlace: ({ reasons, isPrimary }) =>
    `restart PostgreSQL in place, for ${reasons.join(', ')} (${isPrimary ? 'WRITES PAUSE' : 'commits wait if it is the synchronous standby'})`,
  waitSlots: ({ candidate }) => `wait until ${candidate} has a usable copy of each slot`,
  switchAndReturn: ({ candidate, reasons }) =>
    candidate === undefined
      ? 'switch over to this node (WRITES PAUSE)'
      : `switch over to ${candidate} and back, to restart PostgreSQL for ${reasons.join(', ')} (WRITES PAUSE)`,
  waitArchive: () => 'wait until WAL archiving has started',
  retireOld: ({ old }) => `retire ${[...old.units, 'the old configuration files'].join(', ')}`,
  endAdoption: () => 'record the end of the adoption',
};
