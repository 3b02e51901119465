// What each role may read of a client's statement.
import { HIDDEN } from '../../../core/settings/mask.ts';
import { type Parsed, parsedPart } from '../../../postgres/access/sql/statement-kinds.ts';
import { withoutLiterals } from '../../../postgres/access/sql/without-literals.ts';
import type { LoadReport } from '../../history/model.ts';
import type { Role } from '../protocol.ts';

/** The value of a setting needs no quotes, and then looks like a name. */
const SETTING_VALUE =
  /((?:^|; ?)(?:alter (?:system|role|user|database)\b[^;]{1,200}?)?\bset\b[^;]{1,200}?(?:=|\bto\b))(?:"[^"]*"|[^;])*/gi;

/** A viewer gets no literals and no comments, and only the command of a statement that PostgreSQL has not parsed. */
export function shownStatement(statement: string | null, role: Role, parsed: Parsed): string | null {
  if (statement === null || role === 'operator') return statement;
  // The member's masking can remove a closing quote with a secret. The values after it would then look like names.
  const [start = '', ...rest] = statement.split(HIDDEN);
  const plain = withoutLiterals(start);
  const text = parsed === 'all' ? plain.replaceAll(SETTING_VALUE, '$1 ?') : parsedPart(plain, parsed);
  return rest.length === 0 || text.endsWith('…') ? text : `${text} …`;
}

/** The history stores no values, but the definition of a partial index has some. */
export function shownLoad(report: LoadReport, role: Role): LoadReport {
  const step = report.next_step;
  if (step === null || role === 'operator') return report;
  const tables = step.tables.map((table) => ({ ...table, indexes: table.indexes.map(withoutLiterals) }));
  return { ...report, next_step: { ...step, tables } };
}
