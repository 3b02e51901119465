// As much of S3 as pgBackRest needs, in memory and on the loopback address. Its listings can include millions of WAL
// segments that it does not store, and it records which pgBackRest command sent each request.
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

interface Stored {
  readonly content: Buffer;
  readonly at: Date;
}

/** The segments from `first` to just before `end`, by their numbers. */
interface MadeUp {
  readonly timeline: number;
  readonly first: number;
  readonly end: number;
  readonly perDirectory: number;
}

const PAGE_NAMES = 1_000;
const BUCKET = 'stand-in';

function hex(number: number): string {
  return number.toString(16).toUpperCase().padStart(8, '0');
}

function element(name: string, ...content: readonly (string | number | boolean)[]): string {
  return `<${name}>${content.join('')}</${name}>`;
}

export class StandInBucket {
  /** The pgBackRest command of each request. */
  readonly requests: string[] = [];
  /** A pgBackRest that uses this bucket, whichever path its configuration names. */
  readonly program: string;
  /** How long to wait before answering a request of this command. */
  delayMs: (command: string) => number = () => 0;
  readonly #objects = new Map<string, Stored>();
  readonly #server: Server;
  readonly #madeUp = new Map<number, MadeUp>();
  #madeUpAt = new Date();

  /** `identity` is a certificate for localhost. The account that runs PostgreSQL must be able to enter `dir`. */
  static async start(
    dir: string,
    identity: { readonly certificate: string; readonly key: string },
    pgBackRest = 'pgbackrest',
  ): Promise<StandInBucket> {
    const server = createServer({ cert: identity.certificate, key: identity.key, keepAliveTimeout: 0 });
    const bucket = new StandInBucket(server, join(dir, 'pgbackrest-on-bucket'));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const options = {
      TYPE: 's3',
      S3_BUCKET: BUCKET,
      S3_ENDPOINT: `localhost:${(server.address() as AddressInfo).port}`,
      S3_URI_STYLE: 'path',
      S3_KEY_TYPE: 'shared',
      S3_KEY: 'unused',
      S3_KEY_SECRET: 'unused',
      // The region appears in the signature of each request.
      S3_REGION: '$command',
      STORAGE_CA_FILE: join(dir, 'bucket.crt'),
    };
    const script = [
      '#!/bin/sh',
      'for word; do case $word in -*) ;; *) command=$word; break ;; esac; done',
      ...Object.entries(options).map(([name, value]) => `export PGBACKREST_REPO1_${name}="${value}"`),
      `exec ${pgBackRest} "$@"\n`,
    ];
    await writeFile(options.STORAGE_CA_FILE, identity.certificate);
    await writeFile(bucket.program, script.join('\n'), { mode: 0o755 });
    return bucket;
  }

  private constructor(server: Server, program: string) {
    this.#server = server;
    this.program = program;
    server.on('request', (request: IncomingMessage, response: ServerResponse) => {
      this.#serve(request, response).catch(() => response.destroy());
    });
  }

  /** Lists a timeline's segments before number `end`, also those that it lacks. Returns the name of that segment. */
  pretend(end: number, { timeline = 1, first = 0, perDirectory = 256 } = {}): string {
    this.#madeUp.set(timeline, { timeline, first: this.#madeUp.get(timeline)?.first ?? first, end, perDirectory });
    this.#madeUpAt = new Date();
    return hex(timeline) + hex(Math.floor(end / perDirectory)) + hex(end % perDirectory);
  }

  stop(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const command = request.headers.authorization?.split('/')[2] ?? '';
    const { pathname, searchParams: query } = new URL(request.url ?? '', 'https://localhost');
    const key = decodeURIComponent(pathname).slice(BUCKET.length + 2);
    const content = await buffer(request);
    this.requests.push(command);
    await sleep(this.delayMs(command));
    response.setHeader('etag', 'unused');
    if (query.has('list-type')) response.end(this.#page(query, command));
    else if (request.method === 'GET' || request.method === 'HEAD') this.#send(key, request.headers.range, response);
    else response.end(this.#change(request.method, key, query, content));
  }

  #send(key: string, range: string | undefined, response: ServerResponse): void {
    const stored = this.#objects.get(key);
    if (stored === undefined) return void response.writeHead(404, { 'content-length': 0 }).end();
    const [first = 0, last = Infinity] = range?.match(/\d+/g)?.map(Number) ?? [];
    const part = stored.content.subarray(first, last + 1);
    response.writeHead(200, { 'content-length': part.length, 'last-modified': stored.at.toUTCString() }).end(part);
  }

  #change(method: string | undefined, key: string, query: URLSearchParams, content: Buffer): string {
    if (method === 'PUT') {
      // pgBackRest sends the parts of a file in order.
      const before = Number(query.get('partNumber')) > 1 ? this.#objects.get(key)?.content : undefined;
      this.#objects.set(key, { content: before ? Buffer.concat([before, content]) : content, at: new Date() });
    }
    const deleted = query.has('delete') ? content.toString().match(/(?<=<Key>)[^<]+/g) : undefined;
    for (const each of method === 'DELETE' ? [key] : (deleted ?? [])) this.#objects.delete(each);
    return method === 'POST' ? element('Result', element('UploadId', 'unused'), element('ETag', 'unused')) : '';
  }

  #page(query: URLSearchParams, command: string): string {
    const prefix = query.get('prefix') ?? '';
    const real = [...this.#objects.keys()]
      .filter((key) => key.startsWith(prefix))
      .map((key) => (query.has('delimiter') ? prefix + key.slice(prefix.length).replace(/\/.*/, '/') : key));
    // The other commands would try to read the made-up segments.
    const madeUp = ['info', 'repo-ls'].includes(command)
      ? [...this.#madeUp.values()].flatMap((range) => keysIn(prefix, range))
      : [];
    const keys = [...new Set([...real, ...madeUp])].toSorted();
    const next = Number(query.get('continuation-token')) + PAGE_NAMES;
    return element(
      'ListBucketResult',
      element('IsTruncated', next < keys.length),
      next < keys.length ? element('NextContinuationToken', next) : '',
      ...keys.slice(next - PAGE_NAMES, next).map((key) => this.#entryOf(key)),
    );
  }

  #entryOf(key: string): string {
    if (key.endsWith('/')) return element('CommonPrefixes', element('Prefix', key));
    const { at = this.#madeUpAt, content } = this.#objects.get(key) ?? {};
    const size = element('Size', content?.length ?? 1);
    return element('Contents', element('Key', key), element('LastModified', at.toISOString()), size);
  }
}

function numbers(first: number, end: number): readonly number[] {
  return Array.from({ length: end - first }, (_, index) => first + index);
}

/** The directories or segments of a range that a listing of `prefix` shows. */
function keysIn(prefix: string, { timeline, first, end, perDirectory }: MadeUp): readonly string[] {
  if (/archive\/[^/]+\/\d+-1\/$/.test(prefix)) {
    const highs = numbers(Math.floor(first / perDirectory), Math.ceil(end / perDirectory));
    return highs.map((high) => `${prefix}${hex(timeline)}${hex(high)}/`);
  }
  const directory = /-1\/(\w{16})\/$/.exec(prefix)?.[1] ?? '';
  if (!directory.startsWith(hex(timeline))) return [];
  const base = Number.parseInt(directory.slice(8), 16) * perDirectory;
  const lows = numbers(Math.max(0, first - base), Math.min(perDirectory, end - base));
  return lows.map((low) => `${prefix}${directory}${hex(low)}-${'0'.repeat(40)}.zst`);
}
