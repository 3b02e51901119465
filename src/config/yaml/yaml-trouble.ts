/** What is wrong with a text that is no YAML, and what to write instead. */
export interface YamlTrouble {
  readonly reason: string;
  readonly remedy?: string;
}

interface LibraryError {
  readonly code: string;
  readonly message: string;
}

const QUOTE = 'put the whole value in quotes';
const NOT_CLOSED: YamlTrouble = { reason: 'a quote, bracket or brace is not closed' };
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
  TOO_DEEP: { reason: 'it is nested more than 64 deep' },
  TEMPLATE: { reason: 'a key is a map or a list', remedy: 'fill in what {{ }} stands for, or put it in quotes' },
};

/** In words of our own: the library's quote the text, and with it perhaps a password. */
export function yamlTrouble({ code, message }: LibraryError): YamlTrouble {
  if (/^(Missing closing|Flow )/.test(message)) return NOT_CLOSED;
  return TROUBLES[code] ?? { reason: 'it cannot be read' };
}
