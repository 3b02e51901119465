// Finds the lines of a plain log that a client may have written without logging in. PostgreSQL copies the names of the user and the
// database into a prefix with %u or %d, including their line breaks. The server's real message always follows those names.
import { READ_BYTES_MAX } from './log-files.ts';

/** Offsets in the text. `end` is the start of the line that has the real message. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

const NAME_ESCAPE = /^%-?\d*[ud]$/;
const NAME = '[^]{0,63}';
/** A prefix with two names of full length is shorter than this, and so is a refusal. */
const PREFIX_CHARS = 400;
const LABELS = /(?<!\p{L})([^\P{L}a-z]{1,32})\s?[:：] {2}/gu;
/** Only a session that has logged in gets these. */
const AFTER_LOGIN = /^(ERROR|STATEMENT|CONTEXT|QUERY)$/;
const CONTINUATION = /^(DETAIL|HINT|LOCATION)$/;
/** PostgreSQL logs these before it has shortened the names, which can then fill a whole startup packet. */
const UNCUT_NAMES =
  /FATAL: {2}(?:\w{5}: )?(?:invalid startup packet layout|no PostgreSQL user name specified|invalid value for parameter "replication")|HINT: {2}Valid values are: "false", 0/g;
const STARTUP_PACKET_CHARS = 10_000 + PREFIX_CHARS;

const TIME = String.raw`\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(?:\.\d{3})? \S{1,16}`;
const ESCAPES: Readonly<Record<string, string>> = {
  u: NAME,
  d: NAME,
  m: TIME,
  t: TIME,
  s: TIME,
  a: '.{0,63}',
  b: '.{0,32}',
  i: '.{0,32}',
  p: String.raw`\d{1,10}`,
  q: '',
  '%': '%',
};

export function hasNames(prefix: string): boolean {
  return partsOf(prefix).some((part) => NAME_ESCAPE.test(part));
}

/** `text` starts with a line. A line that starts within a span may be a part of a client's name. */
export function forgeableSpans(text: string, prefix: string): readonly Span[] {
  // The start of a flood was skipped, so the first line may be in the middle of a name.
  const isCut = text.length <= READ_BYTES_MAX && Buffer.byteLength(text) > READ_BYTES_MAX - PREFIX_CHARS;
  const uncut = [...text.matchAll(UNCUT_NAMES)].map(({ index }) => ({
    start: index - STARTUP_PACKET_CHARS,
    end: index,
  }));
  return [...(isCut ? [{ start: 0, end: PREFIX_CHARS }] : []), ...uncut, ...multilinePrefixes(text, prefix)];
}

function multilinePrefixes(text: string, prefix: string): readonly Span[] {
  const pattern = new RegExp(`^${partsOf(prefix).map(patternOf).join('')}$`);
  const spans: Span[] = [];
  let start = 0;
  for (const line of text.split('\n')) {
    const window = text.slice(start, start + PREFIX_CHARS);
    // A refusal's detail has the same prefix again. Elsewhere, a detail follows an ordinary short error.
    const followsRefusal = start - (spans.at(-1)?.end ?? -Infinity) < 2 * PREFIX_CHARS;
    const real = [...window.matchAll(LABELS)].findLast(
      ({ index, 1: label = '' }) =>
        index > line.length &&
        !AFTER_LOGIN.test(label) &&
        (followsRefusal || !CONTINUATION.test(label)) &&
        pattern.test(window.slice(0, index)),
    );
    if (real !== undefined) spans.push({ start, end: start + window.lastIndexOf('\n', real.index) + 1 });
    start += line.length + 1;
  }
  return spans;
}

function partsOf(prefix: string): readonly string[] {
  return prefix.match(/%-?\d*.|[^%]+/gs) ?? [];
}

function patternOf(part: string): string {
  const [, padding, escape] = /^%(-?\d*)(.)$/s.exec(part) ?? [];
  if (escape === undefined) return part.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`);
  const value = ESCAPES[escape] ?? String.raw`\S{0,255}`;
  return padding === '' ? value : ` *${value} *`;
}
