// A command's first read of a cluster, which tells a mistyped name from an outage.
import { namesText } from '../core/basics/first-few.ts';
import type { ClusterView, Member } from '../core/model/cluster.ts';
import type { Problem } from '../errors/problem.ts';
import type { ClusterReading, DcsReader, Client } from './client.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';
import { Refusal } from '../system/refusal.ts';

const NAMES_SHOWN_MAX = 20;

export async function noSuchCluster(cluster: string, { dcs }: { readonly dcs: DcsReader }): Promise<Problem> {
  const names = await dcs.clusters();
  if (names === undefined) return CTL_ERRORS.noSuchCluster({ cluster, clusters: 'unknown (etcd did not list them)' });
  return CTL_ERRORS.noSuchCluster({ cluster, clusters: namesText(names, NAMES_SHOWN_MAX) || 'none' });
}

/** Throws Refusal if the cluster does not exist. */
export async function readExisting(cluster: string, client: { readonly dcs: DcsReader }): Promise<ClusterReading> {
  const reading = await client.dcs.read(cluster);
  if (reading.isAbsent === true) throw new Refusal(await noSuchCluster(cluster, client));
  return reading;
}

/** Returns the error instead of throwing it, for callers that have already changed something or that will retry. */
export async function tryRead(
  cluster: string,
  { dcs }: { readonly dcs: DcsReader },
): Promise<ClusterReading | { readonly why: string }> {
  try {
    return await dcs.read(cluster);
  } catch (error) {
    if (error instanceof Refusal) return { why: error.message };
    throw error;
  }
}

/** The cluster given on the command line, or the configured `scope`. */
export function namedCluster(named: string | undefined, { scope }: Pick<Client, 'scope'>): string {
  const cluster = named ?? scope;
  if (cluster === undefined) throw new Refusal(CTL_ERRORS.noClusterName());
  return cluster;
}

export function memberNames(members: readonly Member[]): string {
  return members.map(({ name }) => name).join(', ');
}

export function leaderFirst({ members, leader }: ClusterView): readonly Member[] {
  return members.toSorted((a, b) => Number(b.name === leader?.name) - Number(a.name === leader?.name));
}
