// From text to the library's syntax tree, giving up early on input that would take too long.
import { Composer, type CST, Lexer, type LineCounter, Parser } from 'yaml';
import { DEPTH_MAX, TOKENS_MAX, TOO_DEEP, TOO_MANY_TOKENS } from './limits.ts';
import { strayNear, strayTrouble } from './stray-characters.ts';
import { YAML_DIALECT } from './yaml-dialect.ts';
import { syntaxTrouble, UnusableYaml } from './yaml-trouble.ts';

/** The root node of the only document. Throws UnusableYaml. */
export function parseSyntax(text: string, lines: LineCounter): unknown {
  const [document, second] = composerFor(text).compose(tokensOf(text, lines), true, text.length);
  const error = document?.errors[0];
  if (error !== undefined) throw explained(text, error.pos[0], error.code, error.message);
  if (second !== undefined) throw new UnusableYaml(syntaxTrouble('MULTIPLE_DOCS'), second.range[0]);
  return document?.contents;
}

type ErrorSource = number | readonly [number, number] | { readonly offset: number };

/** Stops at the first error. The library has no option for that, and collecting a million errors takes seconds. */
function composerFor(text: string): Composer {
  let first: UnusableYaml | undefined;
  const onError = (source: ErrorSource, code: string, message: string, isWarning = false): void => {
    // An unknown tag is only a warning to the library. Patroni's parser accepts a comment directly after a quote or bracket.
    if (isWarning ? code !== 'TAG_RESOLVE_FAILED' : message.startsWith('Comments must be separated')) return;
    const offset = typeof source === 'number' ? source : 'offset' in source ? source.offset : source[0];
    // The library catches this and reports it again at each level of nesting.
    first ??= explained(text, offset, code, message);
    throw first;
  };
  return Object.assign(new Composer(YAML_DIALECT) as object, { onError }) as unknown as Composer;
}

function explained(text: string, offset: number, code: string, message: string): UnusableYaml {
  if (text.startsWith('```', offset)) return new UnusableYaml(syntaxTrouble('CODE_FENCE'), offset);
  const stray = strayNear(text, offset);
  if (stray >= 0) return new UnusableYaml(strayTrouble(text.charAt(stray)), stray);
  return new UnusableYaml(syntaxTrouble(code, message), offset);
}

function* tokensOf(text: string, lines: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  let count = 0;
  let errors = 0;
  for (const lexeme of new Lexer().lex(text)) {
    if (errors > 0) break;
    count += 1;
    if (count > TOKENS_MAX) throw new UnusableYaml({ kind: 'limitExceeded', reason: TOO_MANY_TOKENS }, parser.offset);
    // The stack also holds the document and the current scalar.
    if (parser.stack.length > DEPTH_MAX + 2)
      throw new UnusableYaml({ kind: 'limitExceeded', reason: TOO_DEEP }, parser.offset);
    for (const token of parser.next(lexeme)) {
      yield token;
      errors += Number(token.type === 'error');
    }
  }
  yield* parser.end();
}
