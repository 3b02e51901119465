// Recognizes a dump file, and checks a plain one before any of it runs.
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { readAt } from '../../system/read-range.ts';
import { LOOKUP_HEADING } from './old-lookup.ts';

export interface DumpFile {
  readonly path: string;
  /** A plain script may be gzipped. */
  readonly format: 'custom' | 'plain';
  /** Whether a plain script is from pg_dump, and whether it creates pg_cron and PgBouncer's lookup function. */
  readonly isDump?: boolean;
  readonly hasScheduler?: boolean;
  readonly hasLookup?: boolean;
  /** Whether a plain script fills materialized views. */
  readonly hasViews?: boolean;
  /** Whether a script from pg_dump may have a trigger that needs the operator of an extension, and its triggers can run separately. */
  readonly hasComparisons?: boolean;
}

/** What a script has shown of its triggers so far. */
interface Triggers {
  isInside: boolean;
  compare: boolean;
  needSettings: boolean;
}

const OVERLAP_CHARS = 64;
/** Between its objects, such a script changes a setting that the later ones rely on. pg_dump set the path there before 10.3. */
const SWITCHES = /\nSET (?:SESSION AUTHORIZATION |search_path = .*pg_catalog;)/;
const TYPE_OR_COMPARISON = /; Type: ([A-Z]+)| IS DISTINCT FROM /g;
const END = /\n-- PostgreSQL database dump complete\r?\n/;
/** More than pg_dump writes after `END`. */
const TRAILER_CHARS_MAX = 1000;
const STATEMENT_LINE = /^(?!--|\\unrestrict |\s*$)/m;
const UTF16_MARKS = new Set([0xfffe, 0xfeff]);

/** Throws an Error that says why the file cannot be restored. */
export async function checkedFile(path: string, signal: AbortSignal): Promise<DumpFile> {
  const buffer = await readAt(path, 0, 5);
  if (buffer.length < 5) throw new Error('it is empty');
  if (buffer.toString('latin1') === 'PGDMP') return { path, format: 'custom' };
  if (UTF16_MARKS.has(buffer.readUInt16BE(0)))
    throw new Error('it is in UTF-16, as PowerShell writes it; take the dump again with pg_dump --file');
  const isCompressed = buffer.readUInt16BE(0) === 0x1f8b;
  const text = createReadStream(path);
  const facts = await (isCompressed
    ? pipeline(text, createGunzip(), checkScript, { signal })
    : pipeline(text, checkScript, { signal }));
  return { path, format: 'plain', ...facts };
}

/** psql would accept a truncated script. */
async function checkScript(chunks: AsyncIterable<Buffer>): Promise<Omit<DumpFile, 'path' | 'format'>> {
  let tail = '\n';
  let isDump = false;
  let hasScheduler = false;
  let trailer: string | undefined;
  let hasLookup = false;
  let hasViews = false;
  const triggers: Triggers = { isInside: false, compare: false, needSettings: false };
  for await (const chunk of chunks) {
    const text = tail + chunk.toString('latin1');
    checkText(text, tail === '\n');
    isDump ||= /\n-- PostgreSQL database dump\r?\n/.test(text);
    trailer = trailerOf(text, tail, trailer);
    hasScheduler ||= text.includes('\n-- Name: pg_cron; Type: EXTENSION;');
    hasLookup ||= text.includes(LOOKUP_HEADING);
    hasViews ||= text.includes('; Type: MATERIALIZED VIEW DATA;');
    noteTriggers(triggers, text);
    tail = text.slice(-OVERLAP_CHARS);
  }
  if (isDump && trailer === undefined) throw new Error('it is truncated');
  const hasComparisons = isDump && triggers.compare && !triggers.needSettings && !hasStatements(trailer);
  return { isDump, hasScheduler, hasLookup, hasViews, hasComparisons };
}

/** The start of what follows the end of the first dump. `text` repeats `tail`, which came before. */
function trailerOf(text: string, tail: string, before: string | undefined): string | undefined {
  const trailer = before === undefined ? text.split(END)[1] : before + text.slice(tail.length);
  return trailer?.slice(0, TRAILER_CHARS_MAX);
}

/** Statements that somebody has appended may rely on the triggers, or end a transaction. */
function hasStatements(trailer = ''): boolean {
  return trailer.length === TRAILER_CHARS_MAX || STATEMENT_LINE.test(trailer);
}

function noteTriggers(triggers: Triggers, text: string): void {
  triggers.needSettings ||= SWITCHES.test(text);
  for (const [, type] of text.matchAll(TYPE_OR_COMPARISON))
    if (type === undefined) triggers.compare ||= triggers.isInside;
    else triggers.isInside = type === 'TRIGGER';
}

function checkText(text: string, isStart: boolean): void {
  // psql would follow \connect into a live database. COPY data has no such line.
  if (/\n(\xEF\xBB\xBF)?[ \t]*\\c(onnect)?[ \t]/.test(text))
    throw new Error('it connects to other databases, as scripts from pg_dumpall and pg_dump --create do');
  // With --globals-only it has no \connect, but would change or drop the live roles.
  if (/\n-- PostgreSQL database cluster dump\r?\n/.test(text))
    throw new Error('it is from pg_dumpall, and would change the roles of the whole cluster');
  // psql would take the whole file for one comment, and succeed.
  if (/^\n(\xEF\xBB\xBF)?--[^\r\n]*\r[^\n]/.test(text) && isStart)
    throw new Error('its lines end with a carriage return only; convert it with mac2unix');
  if (text.includes('\0')) throw new Error('it is neither SQL nor in the custom format');
}
