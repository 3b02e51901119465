import type { FindingKind, Path } from '../finding.ts';

/** What is wrong with a YAML text, and how to fix it. */
export interface YamlTrouble {
  readonly kind: FindingKind;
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

type Explanation = Omit<YamlTrouble, 'kind'>;

const QUOTE = 'put the whole value in quotes';
const NOT_CLOSED: Explanation = { reason: 'a quote, bracket or brace is not closed' };
const NO_COLON: Explanation = { reason: 'a colon with a space after it is missing', remedy: 'write key: value' };

const TROUBLES: Readonly<Record<string, Explanation>> = {
  TAB_AS_INDENT: { reason: 'the line is indented with a tab', remedy: 'use spaces' },
  BAD_INDENT: {
    reason: 'the line is indented differently from the lines around it',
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
  BAD_DQ_ESCAPE: { reason: 'a double-quoted value has an invalid backslash escape', remedy: 'use single quotes' },
  MULTIPLE_DOCS: { reason: 'a second document begins', remedy: 'remove the --- line' },
  TAG_RESOLVE_FAILED: {
    reason: 'a value begins with !, which marks an unsupported YAML tag',
    remedy: `${QUOTE}, or replace the tag with the real value`,
  },
  BAD_ALIAS: { reason: 'a value begins with *, which refers to an undefined anchor', remedy: QUOTE },
  CODE_FENCE: { reason: 'the line is a Markdown code fence', remedy: 'remove the lines that start with ```' },
  CIRCULAR_ALIAS: { reason: 'an alias refers to the value that contains it' },
  BAD_MERGE: { reason: '<< must be followed by a map, or a list of maps' },
  TEMPLATE: { reason: 'a key is a map or a list', remedy: 'replace the {{ }} placeholder, or put it in quotes' },
};

/** Does not use the library's message, which may quote a password. */
export function syntaxTrouble(code: string, message = ''): YamlTrouble {
  const known = /^(Missing closing|Flow )/.test(message) ? NOT_CLOSED : TROUBLES[code];
  return {
    ...known,
    kind: known === NOT_CLOSED ? 'notClosed' : 'yamlSyntax',
    reason: `is not valid YAML: ${known?.reason ?? code.toLowerCase().replaceAll('_', ' ')}`,
  };
}
