// Saves failsafe grants in the state directory.
import { join } from 'node:path';
import { z } from 'zod';
import { reasonOf } from '../core/basics/thrown.ts';
import type { Clock } from '../ports/clock.ts';
import { type GrantFile, type GrantsRead, type ActiveGrant, POSTDATED_MS } from '../ports/grants.ts';
import { storedFile } from '../system/stored-file.ts';
import { removeFile } from '../system/write-file.ts';

const GRANT = z.object({
  leader: z.string(),
  connUrl: z.string().optional().catch(undefined),
  /** The file calls a term `reign`. */
  asked: z.object({ reign: z.number(), number: z.number() }).optional().catch(undefined),
  receivedMs: z.number(),
  lengthMs: z.number(),
});
const FILE = storedFile({ version: 1, schema: z.object({ promises: z.array(GRANT) }), ifUnreadable: 'throw' });

export class GrantStateFile implements GrantFile {
  readonly #path: string;

  constructor(stateDir: string) {
    this.#path = join(stateDir, 'promises.json');
  }

  async read(): Promise<GrantsRead> {
    try {
      const grants = (await FILE.read(this.#path))?.promises.map(grantFrom);
      return grants === undefined ? { kind: 'absent' } : { kind: 'read', grants };
    } catch (error) {
      return { kind: 'unreadable', why: `${this.#path}: ${String(error)}` };
    }
  }

  write(grants: readonly ActiveGrant[]): Promise<string | undefined> {
    return failureOf(() => FILE.write(this.#path, { promises: grants.map(storedForm) }));
  }

  remove(): Promise<string | undefined> {
    return failureOf(() => removeFile(this.#path));
  }
}

/** Whether a previous agent of this member gave a failsafe grant that may still be active. */
export async function hasGranted(file: GrantFile, clock: Clock): Promise<boolean> {
  const found = await file.read();
  const nowMs = clock.bootMs();
  return (
    found.kind === 'read' &&
    found.grants.some(({ receivedMs, lengthMs }) => receivedMs - POSTDATED_MS <= nowMs && nowMs < receivedMs + lengthMs)
  );
}

async function failureOf(work: () => Promise<unknown>): Promise<string | undefined> {
  try {
    await work();
    return undefined;
  } catch (error) {
    return reasonOf(error);
  }
}

function storedForm(grant: ActiveGrant): z.output<typeof GRANT> {
  const { asked } = grant;
  return { ...grant, asked: asked && { reign: asked.term, number: asked.number } };
}

function grantFrom({ leader, connUrl, asked, receivedMs, lengthMs }: z.output<typeof GRANT>): ActiveGrant {
  return { leader, connUrl, asked: asked && { term: asked.reign, number: asked.number }, receivedMs, lengthMs };
}
