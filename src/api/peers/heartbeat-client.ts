// Reads the heartbeat stream of another member. Only complete, valid lines count, and an invalid stream is closed.
import type { IncomingMessage } from 'node:http';
import type { Beat } from '../../core/model/leader-signs.ts';
import type { BeatSink } from '../../ports/peers.ts';
import { afterReading } from '../../system/after-reading.ts';
import { type ApiClientOptions, beginRequest, withPath } from '../client.ts';
import { beatFrom } from './heartbeat-body.ts';

/** Far longer than any heartbeat line. */
const LINE_CHARS_MAX = 1_024;
/** A stream with more invalid lines than this is closed. */
const INVALID_LINES_MAX = 20;
const READ_BYTES = 4_096;

/** These errors come from the peer's kernel or agent. Any other error may be caused by the network. */
const REFUSALS: ReadonlySet<string> = new Set(['ECONNREFUSED', 'ECONNRESET', 'EPIPE']);

export interface HeartbeatStream {
  close(): void;
}

export type HeartbeatClient = (apiUrl: string, sink: BeatSink, budgetMs: number) => HeartbeatStream;

export function heartbeatClient(options: ApiClientOptions): HeartbeatClient {
  return (apiUrl, sink, budgetMs) => {
    const listening = new Listening(sink);
    try {
      listening.begin(apiUrl, budgetMs, options);
    } catch (error) {
      listening.end('silent', String(error));
    }
    return listening;
  };
}

class Listening implements HeartbeatStream {
  private readonly sink: BeatSink;
  private rest = '';
  private invalidLines = 0;
  /** Nearly every line repeats the one before it. */
  private last: { readonly line: string; readonly beat: Beat | undefined } | undefined;
  private isOver = false;
  private isBegun = false;
  /** The rest of the connection is the body. It then bypasses two streams and the HTTP parser, which cost more than the heartbeat. */
  private isPlainBody = false;
  private destroy: () => void = () => undefined;
  private cancelTimer: () => void = () => undefined;

  constructor(sink: BeatSink) {
    this.sink = sink;
  }

  begin(apiUrl: string, budgetMs: number, options: ApiClientOptions): void {
    const url = withPath(apiUrl, '/kornak/heartbeat');
    if (url === undefined) {
      this.end('silent', `${apiUrl} is not a valid REST API URL`);
      return;
    }
    const buffer = Buffer.alloc(READ_BYTES);
    const callback = (bytes: number): boolean => {
      if (this.isPlainBody) this.take(buffer.toString('latin1', 0, bytes));
      else request.socket?.push(Buffer.from(buffer.subarray(0, bytes)));
      return true;
    };
    const request = beginRequest(new URL(url), options, { buffer, callback });
    this.destroy = () => request.destroy();
    this.cancelTimer = afterReading(budgetMs, () => this.end('silent', `no heartbeat within ${budgetMs} ms`));
    request.on('response', (answer) => this.answered(answer));
    request.on('error', (error) => this.end(isRefusal(error) ? 'refused' : 'silent', error.message));
    // A local or network failure emits `error` before `close`.
    request.on('close', () => this.end(this.isBegun ? 'refused' : 'silent', 'the connection was closed'));
    request.end();
  }

  close(): void {
    this.isOver = true;
    this.cancelTimer();
    this.destroy();
  }

  /** Notifies asynchronously, so that the caller has the stream object even if it fails at once. */
  end(how: 'refused' | 'silent', why: string): void {
    if (this.isOver) return;
    this.close();
    queueMicrotask(() => this.sink.onEnd(how, why));
  }

  private answered(answer: IncomingMessage): void {
    this.cancelTimer();
    const type = answer.headers['content-type'] ?? '';
    if (answer.statusCode !== 200 || !type.startsWith('application/x-ndjson')) {
      this.end('silent', `the response (status ${answer.statusCode ?? 'unknown'}) is not a heartbeat stream`);
      return;
    }
    this.isBegun = true;
    // A proxy may have changed the encoding.
    const isFramed = 'transfer-encoding' in answer.headers || 'content-length' in answer.headers;
    answer.on('data', (chunk: Buffer) => {
      this.isPlainBody = !isFramed;
      this.take(chunk.toString('latin1'));
    });
    // A clean end comes from the peer's kernel, as it does when the agent is killed.
    answer.on('end', () => this.end('refused', 'the peer closed the heartbeat stream'));
    // The request's own handlers report the cause.
    answer.on('error', () => undefined);
  }

  /** The fields that count are ASCII. */
  private take(text: string): void {
    const lines = (this.rest + text).split('\n');
    this.rest = lines.pop() ?? '';
    for (const line of lines) {
      if (this.isOver) return;
      if (line !== this.last?.line)
        this.last = { line, beat: line.length > LINE_CHARS_MAX ? undefined : beatFrom(line) };
      const { beat } = this.last;
      if (beat === undefined) this.invalidLines += 1;
      else this.sink.onBeat(beat);
    }
    if (this.rest.length > LINE_CHARS_MAX) this.end('silent', 'a heartbeat line is too long');
    if (this.invalidLines > INVALID_LINES_MAX) this.end('silent', 'too many invalid heartbeat lines');
  }
}

function isRefusal(error: Error): boolean {
  return 'code' in error && typeof error.code === 'string' && REFUSALS.has(error.code);
}
