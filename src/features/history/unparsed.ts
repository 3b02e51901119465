// Up to Kornak 0.13, the history kept statements that PostgreSQL had not parsed. These functions remove them from what such a release
// has stored, or sends.
import { parsedPart } from '../../postgres/access/sql/statement-kinds.ts';
import type { Usage } from './usage.ts';

/** The text of a query may be that of a running request, with further statements after the first. */
export function withoutUnparsedRest(text: string): string {
  return text.includes(';') ? parsedPart(text, 'first') : text;
}

export function withoutUnparsedBlockers<Some extends Usage>(usage: Some): Some {
  const blockers = usage.blockers.map((blocker) =>
    blocker.is_parsed === true
      ? blocker
      : {
          ...blocker,
          query: parsedPart(blocker.query, blocker.state === 'idle in transaction' ? 'all' : 'none'),
          waiting_query: parsedPart(blocker.waiting_query, 'none'),
        },
  );
  return { ...usage, blockers };
}
