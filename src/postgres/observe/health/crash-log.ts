// Finds crashed processes in the server's log. Only the postmaster learns how its children have ended.
import { constants } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { forgeablePrefix } from '../../access/conf/log-prefix.ts';
import { DETAIL_LABEL } from '../../access/logs/catalogs.ts';
import { collectorFile, type LogFile, startOfNewText, stderrFile } from '../../access/logs/log-files.ts';
import { messagesIn } from '../../access/logs/log-messages.ts';
import { parsedPart } from '../../access/sql/statement-kinds.ts';
import { withoutLiterals } from '../../access/sql/without-literals.ts';
import { CRASHES_MAX, type ProcessEnd } from './crash-record.ts';

const CHUNK_BYTES = 262_144;
/** A server logs little after a crash, so the end of a flood is enough. */
const BACKLOG_BYTES_MAX = 64 * 2 ** 20;
const LINE_BYTES_MAX = 1_024;
/** Enough for a message and the start of its statement. */
const RECORD_BYTES_MAX = 4_096;
const STATEMENT_LENGTH_MAX = 300;
const CHILD = /^([\p{L}\d '/-]{1,60}?(?: "[^"]{1,96}")?) ?\(PID:? (\d+)\)(.*)$/u;
/** Translations keep the signal's number, and a colon before its description. */
const SIGNAL = /^\D{1,60}(\d{1,2})[^\d:]{0,30}: [^\s:][^:]*$/;
/** The codes 0 and 1 are ordinary ends. */
const EXIT = /^ exited with exit code ([2-9]|\d{2,3})$/;
const NOT_THE_POSTMASTER = /^(ERROR|FATAL|WARNING|NOTICE|INFO|DEBUG|DETAIL|HINT|CONTEXT|STATEMENT|QUERY)$/;

export class CrashLog {
  readonly #dataDir: string;
  readonly #stderr: LogFile;
  #followed: readonly (LogFile & { offset: number })[] = [];
  #readAtMs = Infinity;

  constructor({ dataDir, stateDir }: { readonly dataDir: string; readonly stateDir: string }) {
    this.#dataDir = dataDir;
    this.#stderr = stderrFile(stateDir);
  }

  /** The crashes since the last call. A file that the logging collector has left is read once more. */
  async next(): Promise<readonly ProcessEnd[]> {
    const atMs = Date.now();
    const collected = await collectorFile(this.#dataDir);
    const current = [this.#stderr, ...(collected === undefined ? [] : [collected])];
    const files = [...this.#followed];
    for (const file of current.filter(({ path }) => !files.some((each) => each.path === path))) {
      const found = await stat(file.path).catch(() => undefined);
      files.push({ ...file, offset: found === undefined ? 0 : startOfNewText(found, this.#readAtMs) });
    }
    const ends: ProcessEnd[] = [];
    for (const file of files) ends.push(...(await advance(file, this.#dataDir)));
    this.#followed = files.filter(({ path }) => current.some((each) => each.path === path));
    this.#readAtMs = atMs;
    return ends;
  }
}

/** Reads the complete lines from `offset` on, and moves it. The rest of a truncated file is in its rotated copy. */
async function advance(
  log: LogFile & { offset: number },
  dataDir: string,
  mayBeRotated = true,
): Promise<readonly ProcessEnd[]> {
  const found = await stat(log.path).catch(() => undefined);
  if (found?.isFile() !== true || found.size === log.offset) return [];
  let ends: readonly ProcessEnd[] = [];
  if (found.size < log.offset) {
    if (!mayBeRotated) return [];
    ends = await advance({ ...log, path: `${log.path}.1` }, dataDir, false);
    log.offset = 0;
  }
  log.offset = Math.max(log.offset, found.size - BACKLOG_BYTES_MAX);
  const buffer = Buffer.alloc(Math.min(CHUNK_BYTES, found.size - log.offset + 1));
  const file = await open(log.path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    while (log.offset < found.size) {
      // The byte before the offset shows whether a line starts there. The rest of a long line may be a client's text.
      const position = Math.max(0, log.offset - 1);
      const chunk = buffer.subarray(0, (await file.read({ buffer, position })).bytesRead);
      const start = log.offset === 0 ? 0 : chunk.indexOf('\n') + 1;
      const end = chunk.lastIndexOf('\n') + 1;
      const hasLineEnd = position + end > log.offset;
      if (!hasLineEnd && chunk.length < CHUNK_BYTES) break;
      ends = [...ends, ...(await realEndsIn(chunk.subarray(start, end), log.format, dataDir))].slice(-CRASHES_MAX);
      log.offset = position + (hasLineEnd ? end : chunk.length);
    }
  } finally {
    await file.close();
  }
  return ends;
}

/** Leaves out the lines that may be a part of a client's name. */
async function realEndsIn(lines: Buffer, format: LogFile['format'], dataDir: string): Promise<readonly ProcessEnd[]> {
  const ends = [...endsIn(lines, format)];
  const prefix = ends.length > 0 && format === 'stderr' ? await forgeablePrefix(dataDir) : undefined;
  if (prefix === undefined) return ends;
  const pids = new Set(messagesIn(lines.toString(), format, prefix).map(({ text }) => parseEnd(text)?.pid));
  return ends.filter(({ pid }) => pids.has(pid));
}

/** Decodes only the lines that name a process, so that a busy log costs little. */
function* endsIn(lines: Buffer, format: LogFile['format']): Generator<ProcessEnd> {
  for (let at = lines.indexOf('(PID'); at >= 0;) {
    const start = lines.lastIndexOf('\n', at) + 1;
    const end = lines.indexOf('\n', at);
    const line = lines.toString('utf8', start, format === 'jsonlog' ? end : Math.min(end, start + LINE_BYTES_MAX));
    const found = endOf(line, format);
    if (found !== undefined) {
      const record = format === 'jsonlog' ? line : lines.toString('utf8', start, start + RECORD_BYTES_MAX);
      yield { ...found, statement: statementIn(record, format) };
    }
    at = lines.indexOf('(PID', end);
  }
}

/** A CSV record may be cut off within its statement. */
function closed(text: string, format: LogFile['format']): string {
  return format === 'csvlog' && text.split('"').length % 2 === 0 ? `${text}"` : text;
}

/** From the detail of the first message: "Failed process was running: …". The log does not say whether it was parsed. */
function statementIn(record: string, format: LogFile['format']): string | undefined {
  // In plain text, a statement continues on the lines that begin with a tab. Its line breaks matter, because they end comments.
  const text = format === 'stderr' ? record.replaceAll(/\n\t|\r/g, '\0') : closed(record, format);
  const [, detail] = messagesIn(text, format);
  if (detail === undefined || !DETAIL_LABEL.test(detail.severity)) return undefined;
  const logged = /: (.*)/s.exec(detail.text)?.[1]?.replaceAll('\0', '\n') ?? '';
  const statement = parsedPart(withoutLiterals(logged), 'none');
  return statement.length > STATEMENT_LENGTH_MAX
    ? `${statement.slice(0, STATEMENT_LENGTH_MAX)}…`
    : statement || undefined;
}

function endOf(line: string, format: LogFile['format']): ProcessEnd | undefined {
  const [message] = messagesIn(closed(line, format), format);
  if (message === undefined || message.client !== undefined || NOT_THE_POSTMASTER.test(message.severity))
    return undefined;
  return parseEnd(message.text);
}

function parseEnd(text: string): ProcessEnd | undefined {
  const [, process = '', pid, rest = ''] = CHILD.exec(text) ?? [];
  const signal = SIGNAL.exec(rest)?.[1];
  if (signal !== undefined) return { process, pid: Number(pid), signal: Number(signal) };
  const code = EXIT.exec(rest)?.[1];
  return code === undefined ? undefined : { process, pid: Number(pid), exit_code: Number(code) };
}
