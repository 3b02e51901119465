import { connect } from 'node:net';
import * as fc from 'fast-check';
import { CONTRACT } from '../../src/api/contract.ts';

/** Sends the request on a new connection, and returns everything received until the server closes it. */
export function exchanged(port: number, request: string): Promise<string> {
  return new Promise((resolve) => {
    let answer = '';
    const socket = connect(port, '127.0.0.1').on('error', () => undefined);
    socket.on('data', (bytes) => (answer += String(bytes))).on('close', () => resolve(answer));
    socket.write(request);
  });
}

export function requestText(method: string, path: string, body = '', headers: readonly string[] = []): string {
  const length = `Content-Length: ${Buffer.byteLength(body)}`;
  return [`${method} ${path} HTTP/1.1`, 'Host: x', 'Connection: close', length, ...headers, '', body].join('\r\n');
}

const noise = fc.oneof(fc.string(), fc.string({ unit: 'binary-ascii' }), fc.string({ unit: 'binary' }));
const TRICKS = [
  '/',
  '//',
  '/..',
  '/%2e%2e',
  '%00',
  '%',
  ';',
  '#',
  '?',
  '\\',
  'http://x',
  '/../../kornak.yml',
  '/replica',
  '?lag=',
  '9e999TB',
  '&tag___proto__=',
  '/__proto__',
];
const piece = fc.oneof(fc.constantFrom(...TRICKS), fc.constantFrom(...CONTRACT.map(({ path }) => path)), noise);
const NAMES = [
  'Authorization',
  'Content-Length',
  'Transfer-Encoding',
  'Expect',
  'Upgrade',
  'X-HTTP-Method-Override',
  'X-Forwarded-For',
];
const header = fc
  .tuple(fc.constantFrom(...NAMES), fc.oneof(noise, fc.constantFrom('Basic ', 'Basic Og==', 'chunked', '-1', 'POST')))
  .map((pair) => pair.join(': '));
const route = fc.oneof(
  fc.constantFrom(...CONTRACT),
  fc.record({
    method: fc.oneof(fc.constantFrom('GET', 'HEAD', 'OPTIONS', 'POST', 'PUT', 'TRACE', 'CONNECT'), noise),
    path: piece,
  }),
);

/** Close enough to valid requests to reach the handlers. */
export function randomRequests(numRuns: number, seed: number): string[] {
  const parts = fc.tuple(
    route,
    fc.array(piece, { maxLength: 2 }),
    fc.oneof(fc.json(), noise),
    fc.array(header, { maxLength: 1 }),
  );
  return fc
    .sample(parts, { numRuns, seed })
    .map(([{ method, path }, more, body, headers]) => requestText(method, path + more.join(''), body, headers));
}
