// Shows the error code that a member sends with a refusal.
import type { ApiReply } from '../../api/client.ts';
import { ERROR_AREAS } from '../../errors/catalog.ts';
import { recordFromJson, textField } from '../../core/layout/fields.ts';
import type { Problem } from '../../errors/problem.ts';
import { type CodeAndHint, codeLines } from '../output/code-lines.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { Refusal } from '../../system/refusal.ts';

/** A JSON response has both fields in its body. A plain-text response has only the code, in a header. */
export function errorOf(reply: ApiReply): CodeAndHint {
  if (reply.kind !== 'answered' || reply.status < 400) return {};
  const body = recordFromJson(reply.body) ?? {};
  const code = reply.code ?? textField(body, 'code');
  return code === undefined ? {} : { code, hint: textField(body, 'hint') ?? catalogHint(code) };
}

/** A hint with placeholders is left out, because only the member knows their values. */
function catalogHint(code: string): string | undefined {
  const entry = ERROR_AREAS.flatMap(({ errors }) => Object.values(errors)).find((it) => it.template.code === code);
  return entry === undefined || /\{\w+\}/.test(entry.template.hint) ? undefined : entry.template.hint;
}

/** Prints patronictl's failure line on stdout, and the member's code and hint on stderr. */
export function printFailure(line: string, reply: ApiReply, terminal: Terminal): void {
  terminal.out(line);
  for (const each of codeLines(errorOf(reply))) terminal.talk(each);
}

/** Adds the member's code to the message, and prefers the member's hint because it is more specific. */
export function memberRefusal(problem: Problem, reply: ApiReply): Refusal {
  const { code, hint = problem.hint } = errorOf(reply);
  return new Refusal(code === undefined ? problem : { ...problem, message: `${problem.message} [${code}]`, hint });
}
