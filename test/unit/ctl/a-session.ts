import { expect } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { decodeCluster, type StoredKey } from '../../../src/core/layout/decode-cluster.ts';
import { recordFromJson } from '../../../src/core/layout/fields.ts';
import { journalEntries } from '../../../src/core/layout/journal.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import type { FailoverRequest } from '../../../src/core/model/cluster.ts';
import { Aborted } from '../../../src/ctl/terminal/terminal.ts';
import { Refusal } from '../../../src/system/refusal.ts';
import type { ClusterReading } from '../../../src/client/client.ts';
import type { Session } from '../../../src/ctl/session.ts';
import type { Terminal } from '../../../src/ctl/terminal/terminal.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { OperationsRig } from '../../support/operations-rig.ts';

export const ETCD_DOWN = CTL_ERRORS.etcdUnreachable({ detail: 'refused' });

/** Matches a thrown error by its code, and optionally by a part of its message. */
export function failure({ code }: { readonly code: string }, detail = ''): object {
  return { problem: { code, message: expect.stringContaining(detail) as string } };
}

export class FakeTerminal implements Terminal {
  readonly outLines: string[] = [];
  readonly talkLines: string[] = [];
  readonly progressed: unknown[] = [];
  readonly questions: string[] = [];
  readonly #answers: string[];
  /** File contents by name. `editor` is the text that the editor returns. */
  files: Readonly<Record<string, string>> = {};
  editedText: string | undefined;
  cleared = 0;
  isOutputClosed = false;
  isOutputTerminal = true;
  isInputTerminal = false;
  /** Ends an endless command. */
  sleepsLeft = 1_000;
  nowMs = new Date(2026, 10, 23, 6, 38, 49, 683).getTime();

  constructor(answers: readonly string[] = []) {
    this.#answers = [...answers];
  }

  get text(): string {
    return this.outLines.join('\n');
  }

  out(line: string): void {
    this.outLines.push(line);
  }

  table(text: string): void {
    this.out(text);
  }

  divert(): void {
    throw new Error('only the real program reports');
  }

  progress(what: string | undefined, part?: number): void {
    this.progressed.push([what, part]);
  }

  askSecret(question: string): Promise<string> {
    return this.ask(question);
  }

  talk(line: string): void {
    this.talkLines.push(line);
  }

  ask(question: string, fallback?: string): Promise<string> {
    if (fallback === undefined) return this.#answer(`${question}: `);
    return this.#answer(`${question} [${fallback}]: `).then((answer) => (answer === '' ? fallback : answer));
  }

  confirm(question: string): Promise<boolean> {
    return this.#answer(`${question} [y/N]: `).then((answer) => answer === 'y');
  }

  read(file: string): Promise<string> {
    return Promise.resolve(this.files[file] ?? '');
  }

  edit(text: string): Promise<string> {
    this.editedText = text;
    return Promise.resolve(this.files['editor'] ?? text);
  }

  page(diff: string): Promise<void> {
    this.out(diff);
    return Promise.resolve();
  }

  clear(): void {
    this.cleared += 1;
  }

  sleep(ms: number): Promise<void> {
    this.nowMs += ms;
    this.sleepsLeft -= 1;
    return this.sleepsLeft > 0 ? Promise.resolve() : Promise.reject(new Error('enough'));
  }

  now(): Date {
    return new Date(this.nowMs);
  }

  #answer(question: string): Promise<string> {
    this.questions.push(question);
    const answer = this.#answers.shift();
    return answer === undefined ? Promise.reject(new Aborted(CTL_ERRORS.noInput())) : Promise.resolve(answer);
  }
}

export type Clusters = Readonly<Record<string, Readonly<Record<string, string>>>>;

export function readingOf(values: Readonly<Record<string, string>>): ClusterReading {
  const keys = keysFor('service', 'any');
  const stored: readonly StoredKey[] = Object.entries(values).map(([name, value], index) => ({
    key: keys.prefix + name,
    value,
    modRevision: index + 10,
    leaseId: undefined,
  }));
  return {
    view: decodeCluster(stored, 100, keys),
    isAbsent: stored.length === 0,
    config: recordFromJson(values['config'] ?? ''),
    events: () => journalEntries(keys.events, stored),
    audit: () => journalEntries(keys.audit, stored),
  };
}

export interface FakeSession extends Session {
  readonly terminal: FakeTerminal;
  readonly calls: ApiCall[];
  readonly removed: string[];
  readonly written: {
    readonly cluster: string;
    readonly request: FailoverRequest | undefined;
    readonly revision: number;
  }[];
  readonly configs: { readonly cluster: string; readonly config: unknown; readonly revision: number }[];
}

export interface Scenario {
  readonly clusters?: Clusters;
  readonly answers?: readonly string[];
  readonly api?: (call: ApiCall) => ApiReply;
  readonly scope?: string;
  readonly ownApiUrl?: string;
  readonly isStrict?: boolean;
  /** By default, a session that is not strict is patronictl's. */
  readonly isPatronictl?: boolean;
  /** etcd is unreachable from this read onward, counting from 1. */
  readonly etcdDownFrom?: number;
}

export function aSession(scenario: Scenario): FakeSession {
  const calls: ApiCall[] = [];
  const written: FakeSession['written'] = [];
  const configs: FakeSession['configs'] = [];
  const removed: string[] = [];
  const rig = new OperationsRig();
  let reads = 0;
  return {
    terminal: new FakeTerminal(scenario.answers),
    calls,
    written,
    configs,
    removed,
    scope: scenario.scope,
    ownApiUrl: scenario.ownApiUrl,
    isStrict: scenario.isStrict === true,
    isPatronictl: scenario.isPatronictl ?? scenario.isStrict !== true,
    dcs: {
      read(cluster) {
        reads += 1;
        return reads >= (scenario.etcdDownFrom ?? Infinity)
          ? Promise.reject(new Refusal(ETCD_DOWN))
          : Promise.resolve(readingOf(scenario.clusters?.[cluster] ?? {}));
      },
      clusters: () => Promise.resolve(Object.keys(scenario.clusters ?? {})),
      writeConfig(cluster, config, revision) {
        configs.push({ cluster, config, revision });
        return Promise.resolve();
      },
      operations: () => rig.process('laptop').operations,
      writeSwitch: () => Promise.resolve(),
      permitAlone: () => Promise.resolve(),
      remove(cluster) {
        removed.push(cluster);
        return Promise.resolve();
      },
      record: () => Promise.resolve(),
      writeFailover(cluster, request, revision) {
        written.push({ cluster, request, revision });
        return Promise.resolve();
      },
    },
    callApi(call) {
      calls.push(call);
      return Promise.resolve(scenario.api?.(call) ?? { kind: 'unreachable', why: 'refused', isUnsent: true });
    },
  };
}

function member(port: number, role: string, more = ''): string {
  const url = `"conn_url":"postgres://127.0.0.1:${port}/postgres","api_url":"http://127.0.0.1:${port + 2578}/patroni"`;
  return `{${url},"state":"running","role":"${role}","timeline":1,"xlog_location":67108960${more}}`;
}

const STREAMS = ',"replay_lsn":67108960,"receive_lsn":67108960,"replication_state":"streaming"';

/** A healthy cluster with a primary and one replica. */
export const BATMAN: Readonly<Record<string, string>> = {
  initialize: '7711251641445478941',
  config: '{"ttl":30,"loop_wait":10}',
  leader: 'postgresql0',
  'members/postgresql0': member(35430, 'primary'),
  'members/postgresql1': member(35431, 'replica', STREAMS),
  status: '{"optime":67108960}',
};

export { member, STREAMS };
