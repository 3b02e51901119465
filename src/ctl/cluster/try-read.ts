import { Refusal } from '../../system/refusal.ts';
import type { ClusterReading, Session } from '../session.ts';

/** Returns the error instead of throwing it, for callers that have already changed something or that will retry. */
export async function tryRead(
  cluster: string,
  { dcs }: Pick<Session, 'dcs'>,
): Promise<ClusterReading | { readonly why: string }> {
  try {
    return await dcs.read(cluster);
  } catch (error) {
    if (error instanceof Refusal) return { why: error.message };
    throw error;
  }
}
