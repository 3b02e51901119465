import { expect, it } from 'vitest';
import { withConfirmedApt } from '../../../src/setup/installed/confirmed-apt.ts';
import { APT_SOURCES, aptSources } from '../../../src/setup/render/apt-sources.ts';
import { BARE, decode } from './fixtures.ts';

const PLAIN = '# A comment\ncluster: shop\nnodes: {n1: 10.0.0.1}\n';
const OWN = `${PLAIN}apt: {postgresql: true}\n`;
const hosts = decode(OWN).hosts.map((host) => {
  const content = aptSources(host, decode(OWN), BARE.os.codename ?? '') ?? '';
  return {
    ...host,
    facts: { ...BARE, files: new Map([[APT_SOURCES, { content, sha256: '', owner: 'root', mode: 0o644 }]]) },
  };
});

it("takes from a node's cluster file only the apt repositories that root already uses", () => {
  expect([PLAIN, OWN].map((text) => withConfirmedApt(text, hosts))).toEqual([PLAIN, OWN]);
  expect(decode(withConfirmedApt(`${PLAIN}apt: {postgresql: "https://other.test/apt"}\n`, hosts))).toEqual(
    decode(PLAIN),
  );
});
