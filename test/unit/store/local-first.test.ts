import { hostname } from 'node:os';
import { expect, test } from 'vitest';
import { localFirst } from '../../../src/store/local-first.ts';

const REMOTE = ['https://203.0.113.7:2379', 'https://etcd.invalid:2379', 'https://[2001:db8::1]:2379'];

test.each(['127.0.0.2', 'localhost', `${hostname()}.invalid`])(
  'an endpoint at %s comes first, and the others keep their order',
  async (host) => {
    const local = `https://${host}:2379`;
    expect(await localFirst([...REMOTE, local])).toEqual([local, ...REMOTE]);
  },
);
