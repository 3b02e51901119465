import type { Path } from '../finding.ts';

/** What is wrong with a YAML text, and how to fix it. */
export interface YamlTrouble {
  readonly reason: string;
  readonly remedy?: string;
}

/** Thrown while a text is read, and turned into a finding by `readYaml`. */
export class UnusableYaml extends Error {
  readonly trouble: YamlTrouble;
  readonly offset: number;
  readonly path: Path;

  constructor(trouble: YamlTrouble, offset = 0, path: Path = []) {
    super(trouble.reason);
    this.trouble = trouble;
    this.offset = offset;
    this.path = path;
  }
}

const QUOTE = 'put the whole value in quotes';
export const NOT_CLOSED: YamlTrouble = { reason: 'a quote, bracket or brace is not closed' };
const NO_COLON: YamlTrouble = { reason: 'a colon with a space after it is missing', remedy: 'write key: value' };

const TROUBLES: Readonly<Record<string, YamlTrouble>> = {
  TAB_AS_INDENT: { reason: 'a tab indents the line', remedy: 'use spaces' },
  BAD_INDENT: {
    reason: 'the line is indented otherwise than those beside it',
    remedy: 'use the same number of spaces',
  },
  MULTILINE_IMPLICIT_KEY: NO_COLON,
  MISSING_CHAR: NO_COLON,
  BLOCK_AS_IMPLICIT_KEY: {
    reason: 'the line has a second colon, or is indented deeper than the one above',
    remedy: `${QUOTE}, or indent it as the line above`,
  },
  BAD_SCALAR_START: { reason: 'a value begins with @, % or `', remedy: QUOTE },
  UNEXPECTED_TOKEN: { reason: 'there is more than one value', remedy: QUOTE },
  BAD_DQ_ESCAPE: { reason: 'a backslash stands in double quotes', remedy: 'use single quotes' },
  MULTIPLE_DOCS: { reason: 'a second document begins', remedy: 'leave out the line ---' },
  TAG_RESOLVE_FAILED: {
    reason: 'a value begins with ! and a name that nobody here resolves',
    remedy: `${QUOTE}, or fill in what the name stands for`,
  },
  BAD_ALIAS: { reason: 'a value begins with *, which stands for an anchor that is not there', remedy: QUOTE },
  CODE_FENCE: { reason: 'the line is a Markdown code fence', remedy: 'remove the lines that start with ```' },
  CIRCULAR_ALIAS: { reason: 'an alias refers to the value that contains it' },
  BAD_MERGE: { reason: '<< must be followed by a map, or a list of maps' },
  TEMPLATE: { reason: 'a key is a map or a list', remedy: 'fill in what {{ }} stands for, or put it in quotes' },
};

/** Does not use the library's message, which may quote a password. */
export function syntaxTrouble(code: string, message = ''): YamlTrouble {
  const known = /^(Missing closing|Flow )/.test(message) ? NOT_CLOSED : TROUBLES[code];
  return { ...known, reason: `is not valid YAML: ${known?.reason ?? code.toLowerCase().replaceAll('_', ' ')}` };
}
