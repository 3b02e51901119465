// Fetches the primary's list of buffers, part by part.
import type { Client } from '../../client/client.ts';
import { callFeature } from '../../client/feature-client.ts';
import type { Member } from '../../core/model/cluster.ts';
import { CACHE_API, type ListedFile } from './api.ts';
import { FILES_MAX } from './list-buffers.ts';

export interface BufferList {
  readonly id: string;
  readonly pageBytes: number;
  readonly pageUses: number;
  readonly files: readonly ListedFile[];
}

interface Fetch {
  /** Its files are not sent again. */
  readonly known: BufferList | undefined;
  readonly isUrgent: boolean;
}

/** Undefined if the primary is making a new list, so that the caller must ask again. Throws Refusal. */
export async function fetchList(
  client: Pick<Client, 'callApi'>,
  primary: Member,
  { known, isUrgent }: Fetch,
): Promise<BufferList | undefined> {
  const ask = (offset: number) =>
    callFeature(client, primary, { ...CACHE_API.buffers, params: { known: known?.id, offset, urgent: isUrgent } });
  let part = await ask(0);
  const { id, page_bytes: pageBytes, page_uses: pageUses } = part;
  if (id === null) return undefined;
  if (id === known?.id) return { ...known, pageUses };
  const files = [...part.files];
  while (part.next !== null && part.files.length > 0 && files.length < FILES_MAX) {
    part = await ask(part.next);
    if (part.id !== id) return undefined;
    files.push(...part.files);
  }
  return { id, pageBytes, pageUses, files };
}
