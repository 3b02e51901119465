import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { freePorts } from '../../../src/local/network/ports.ts';
import { initNew } from '../../../src/setup/init-command.ts';
import { LoneServer, withQuery } from '../../support/lone-server.ts';
import { FakeTerminal } from '../../unit/ctl/a-session.ts';
import { decode } from '../../unit/setup/fixtures.ts';

test('setup init takes the version and the extensions from the database to import', async () => {
  const [port] = await freePorts(1);
  const server = await LoneServer.start(undefined, undefined, { listen_addresses: '127.0.0.1', port: String(port) });
  await withQuery({ host: '127.0.0.1', port }, (query) => query('create extension earthdistance cascade'));
  const pasted = (database: string) => `DATABASE_URL="postgres://postgres:hidden@127.0.0.1:${port}/${database}"`;
  const terminal = new FakeTerminal([
    '',
    '',
    'yes',
    pasted('mistyped'),
    pasted('postgres'),
    String(server.version),
    // The name postgres is reserved.
    '',
    'yes',
  ]);
  const flags = { name: 'shop', node: ['root@10.0.0.1'], firewall: false, backup: 'none', alert: 'none' };
  const path = `${server.dir}/cluster.yml`;
  await initNew({ path, flags, isInteractive: true }, terminal);

  const text = readFileSync(path, 'utf8');
  const { postgres, extensions } = decode(text);
  expect(postgres.version).toBe(server.version);
  expect(extensions.filter(({ database }) => database === 'app').map(({ name }) => name)).toEqual([
    'cube',
    'earthdistance',
  ]);
  expect(terminal.talkLines).toEqual([expect.stringContaining('"mistyped" does not exist')]);
  expect([text, terminal.text, terminal.talkLines].join()).not.toContain('hidden');
});
