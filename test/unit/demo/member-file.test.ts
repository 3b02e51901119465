import { expect, test } from 'vitest';
import { decodeFiles } from '../../../src/config/load.ts';
import { readYaml } from '../../../src/config/yaml/yaml-file.ts';
import { newPasswords } from '../../../src/demo/demo-record.ts';
import { memberFileText } from '../../../src/demo/member-file.ts';

test('the generated member file has no errors and no unknown keys', () => {
  const place = { name: 'node-1', ports: { postgres: 25_432, restapi: 28_008 }, dataDir: '/tmp/a "b"/node-1/data' };
  const etcd = [1, 2, 3].map((number) => ({ client: 22_378 + number, peer: 22_478 + number }));
  const text = memberFileText(place, { members: [place.ports], etcd }, newPasswords());
  const { config, findings } = decodeFiles([readYaml(text, 'node-1.yml')], {});
  // Loopback addresses are correct here, because the demo runs on one host.
  expect(findings.filter(({ kind }) => kind !== 'unusableConnectAddress')).toEqual([]);
  expect(config).toMatchObject({
    scope: 'demo',
    name: 'node-1',
    postgresql: { dataDir: place.dataDir, port: 25_432 },
    bootstrap: { dynamic: { synchronousMode: 'on', usePgRewind: true } },
  });
});
