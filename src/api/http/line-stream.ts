// Streams lines until either side closes. A slow reader gets only the newest line, and a stuck one is disconnected.
import type { ServerResponse } from 'node:http';
import { API_ERRORS } from '../../errors/api.ts';
import { type Answer, errorText, type LineSink } from './answer.ts';

/** A client that reads nothing for this long is disconnected. */
const STUCK_MS = 10_000;
/** Far more than a cluster has members, and far fewer than the connection limit. */
const STREAMS_MAX = 64;

export class LineStreams {
  private open = 0;
  private readonly stuckMs: number;

  constructor(stuckMs = STUCK_MS) {
    this.stuckMs = stuckMs;
  }

  /** Returns a response to send instead, or undefined if the stream has started. */
  begin(response: ServerResponse, { status, contentType, stream, headers }: Answer): Answer | undefined {
    if (stream === undefined) return undefined;
    // A response that is pipelined behind another, or whose socket is closed, would never emit `close`.
    if (this.open >= STREAMS_MAX || response.socket?.destroyed !== false)
      return errorText(503, API_ERRORS.tooManyStreams());
    const lines = new Lines(response, this.stuckMs);
    const stop = stream(lines);
    if (typeof stop !== 'function') return stop;
    this.open += 1;
    response.once('close', () => {
      this.open -= 1;
      lines.closed();
      stop();
    });
    response.socket?.setTimeout(0);
    // Without chunked encoding, the body is the rest of the connection, and a line is a single write to the socket.
    response.removeHeader('Transfer-Encoding');
    response.setHeader('Connection', 'close');
    response.writeHead(status, { ...(contentType === undefined ? {} : { 'Content-Type': contentType }), ...headers });
    response.flushHeaders();
    lines.begin();
    return undefined;
  }
}

/** Writes one line at a time, and keeps only the newest of the lines that wait. */
class Lines implements LineSink {
  private readonly response: ServerResponse;
  private readonly stuckMs: number;
  private isBegun = false;
  private isWriting = false;
  private next: string | undefined;
  private timer: NodeJS.Timeout | undefined;

  constructor(response: ServerResponse, stuckMs: number) {
    this.response = response;
    this.stuckMs = stuckMs;
  }

  begin(): void {
    this.isBegun = true;
    this.send();
  }

  write(line: string): void {
    this.next = line;
    this.send();
  }

  end(): void {
    this.response.end();
    this.giveUpLater();
  }

  closed(): void {
    clearTimeout(this.timer);
  }

  private send(): void {
    const { next, response } = this;
    if (!this.isBegun || this.isWriting || next === undefined) return;
    const { socket } = response;
    if (response.writableEnded || socket?.writable !== true) return;
    this.next = undefined;
    this.isWriting = true;
    socket.write(next, () => {
      this.isWriting = false;
      clearTimeout(this.timer);
      this.send();
    });
    if (socket.writableLength > 0) this.giveUpLater();
  }

  private giveUpLater(): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.response.destroy(), this.stuckMs);
    this.timer.unref();
  }
}
