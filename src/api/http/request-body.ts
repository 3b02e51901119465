import type { IncomingMessage } from 'node:http';
import { recordFromJson } from '../../core/layout/fields.ts';
import { API_ERRORS } from '../../errors/api.ts';
import type { Problem } from '../../errors/problem.ts';
import { readInput } from '../../system/read-input.ts';
import { type Answer, errorText, page } from './answer.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

export type ReadBody =
  | { readonly kind: 'body'; readonly value: JsonObject }
  | { readonly kind: 'refused'; readonly answer: Answer };

const BYTES_MAX = 1024 * 1024;
const DEPTH_MAX = 32;

/**
 * Reads the body as a JSON object, regardless of its content type. `mayBeEmpty` allows `{}`.
 * Parsing waits for `awaitTurn`, which resolves with false if the server is too busy.
 */
export async function readBody(
  request: IncomingMessage,
  mayBeEmpty: boolean,
  awaitTurn: (bytes: number) => Promise<boolean>,
): Promise<ReadBody> {
  const length = request.headers['content-length'];
  if (length === undefined) return refused(411, API_ERRORS.lengthRequired());
  if (Number(length) > BYTES_MAX) return refused(413, API_ERRORS.bodyTooLarge({ bytes: BYTES_MAX }));
  const bytes = await readBytes(request);
  if (bytes === undefined) return refused(400, API_ERRORS.bodyIncomplete());
  if (!(await awaitTurn(bytes.length)))
    return { kind: 'refused', answer: errorText(429, API_ERRORS.tooManyRequests()) };
  const value = objectFrom(bytes.toString('utf8'), mayBeEmpty);
  if (isDeeper(value, DEPTH_MAX)) return refused(400, API_ERRORS.bodyTooDeep({ depth: DEPTH_MAX }));
  return value === undefined ? refused(400, API_ERRORS.bodyNotObject()) : { kind: 'body', value };
}

/** Undefined if the client disconnected. Node.js never delivers more than Content-Length. */
async function readBytes(request: IncomingMessage): Promise<Buffer | undefined> {
  const bytes = await readInput(request, 'the request').catch(() => undefined);
  return request.complete ? bytes : undefined;
}

function objectFrom(written: string, mayBeEmpty: boolean): JsonObject | undefined {
  const value = recordFromJson(written);
  return value !== undefined && (mayBeEmpty || Object.keys(value).length > 0) ? value : undefined;
}

function isDeeper(value: unknown, depth: number): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return depth === 0 || Object.values(value).some((inner) => isDeeper(inner, depth - 1));
}

function refused(status: number, problem: Problem): ReadBody {
  return { kind: 'refused', answer: page(status, problem) };
}
