import type { ApiReply } from '../../api/client.ts';
import { errorOf } from '../../client/call-member.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { codeLines } from './code-lines.ts';

/** Prints patronictl's failure line on stdout, and the member's code and hint on stderr. */
export function printFailure(line: string, reply: ApiReply, terminal: Terminal): void {
  terminal.out(line);
  for (const each of codeLines(errorOf(reply))) terminal.talk(each);
}
