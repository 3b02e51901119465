// The REST API's password changes in phases, so that each member always accepts what any other one sends.
import { secretFromText } from '../../config/sources/secret-files.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { Refusal } from '../../system/refusal.ts';
import { valueAt } from '../cluster-file/setting-paths.ts';
import { memberConfig, ownFile } from '../observe/facts.ts';
import { passwordPath } from '../render/layout.ts';
import { SECOND_API_PASSWORD, type Secrets } from '../render/secrets.ts';
import type { KnownHost } from './host-certificate.ts';

/** A member accepts both. */
export interface ApiPasswords {
  readonly sent: string;
  readonly second?: string | undefined;
}

/**
 * The passwords that all nodes can be given in any order. The nodes send different ones only while all accept both, so
 * either will do. Throws Refusal if they differ in another way.
 */
export function apiPasswordsOn(hosts: readonly KnownHost[]): ApiPasswords | undefined {
  const path = passwordPath('restapi');
  const inFiles = hosts.flatMap(({ facts }) => ownFile(facts, path) ?? []).map(secretFromText);
  const seconds = hosts
    .map(({ facts }) => valueAt(memberConfig(facts) ?? {}, ['restapi', 'second_password']))
    .filter((value) => typeof value === 'string');
  const all = new Set([...inFiles, ...seconds]);
  if (all.size > (seconds.length === 0 ? 1 : 2)) throw new Refusal(SETUP_ERRORS.passwordsDiffer({ path }));
  const [sent, second] = all;
  return sent === undefined ? undefined : { sent, second };
}

/** A phase may begin when all members have loaded the one before it. The first completes what an interruption has left. */
export function apiPhases(current: ApiPasswords, next: string): readonly ApiPasswords[] {
  const { sent, second } = current;
  if (sent === next) return second === undefined ? [current] : [current, { sent }];
  return [
    ...(second === undefined || second === next ? [] : [current, { sent }]),
    { sent, second: next },
    { sent: next, second: sent },
    { sent: next },
  ];
}

/** An empty second password removes that of the hosts. */
export function apiSecrets({ sent, second = '' }: ApiPasswords): Secrets {
  return new Map([
    ['restapi.password', `${sent}\n`],
    [SECOND_API_PASSWORD, second],
  ]);
}
