import { Refusal } from '../../system/refusal.ts';
import type { ClusterReading, Session } from '../session.ts';

/** Why nothing was read, for whoever goes on without: something was changed already, or is looked at again. */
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
