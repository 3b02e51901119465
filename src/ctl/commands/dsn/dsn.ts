import { spacedJson } from '../../../core/layout/compact-json.ts';
import { oneMember, type OneWanted } from '../../cluster/chosen-members.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Session } from '../../session.ts';

/** Prints where a member's PostgreSQL is, as libpq reads it. */
export async function dsn(options: OneWanted & { readonly isJson: boolean }, session: Session): Promise<number> {
  const found = await oneMember(options, session);
  if (found === undefined) throw new Refusal('Can not find a suitable member');
  const { name, host, port } = found;
  session.terminal.out(options.isJson ? spacedJson({ member: name, host, port }) : `host=${host} port=${port}`);
  return 0;
}
