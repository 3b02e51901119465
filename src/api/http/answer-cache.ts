import type { Snapshot } from '../../core/model/snapshot.ts';
import type { Answer } from './answer.ts';

/** A response also depends on the time, and must notice an expired lease even if the HA loop is stuck. */
const AGE_MAX_MS = 250;

interface Kept {
  readonly snapshot: Snapshot;
  readonly atMs: number;
  readonly answer: Answer;
}

/** The last response of each endpoint that depends only on the snapshot, so that it is serialized once for many requests. */
export class AnswerCache {
  readonly #kept = new Map<string, Kept>();

  get(path: string, snapshot: Snapshot | undefined, nowMs: number): Answer | undefined {
    const kept = this.#kept.get(path);
    return kept !== undefined && kept.snapshot === snapshot && nowMs - kept.atMs < AGE_MAX_MS ? kept.answer : undefined;
  }

  set(path: string, kept: Kept): void {
    this.#kept.set(path, kept);
  }
}

const encoded = new WeakMap<Answer, Buffer>();
/** Below this, encoding again costs less than remembering the result. */
const REMEMBERED_LENGTH_MIN = 4_096;

export function bodyBytes(answer: Answer): Buffer {
  const { body = '' } = answer;
  if (body.length < REMEMBERED_LENGTH_MIN) return Buffer.from(body, 'utf8');
  const bytes = encoded.get(answer) ?? Buffer.from(body, 'utf8');
  encoded.set(answer, bytes);
  return bytes;
}
