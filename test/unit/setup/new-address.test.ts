import { expect, it } from 'vitest';
import { decode, planFor, running, specOf, titlesOf } from './fixtures.ts';

it('restarts the agent of a machine with a new address only after the other hosts and etcd have admitted it', () => {
  const old = '10.0.0.3';
  const moved = '10.0.0.23';
  const before = running(specOf([1, 2, 3]));
  const observation = {
    ...before,
    hosts: before.hosts.map((host) => (host.address === old ? { ...host, address: moved } : host)),
    leaving: before.hosts.slice(2).map((host) => ({ ...host, facts: undefined })),
    etcd: before.etcd?.map((member) => ({ ...member, isHealthy: member.address !== old })),
  };
  const plan = planFor(decode(`cluster: shop\nnodes: {n1: 10.0.0.1, n2: 10.0.0.2, n3: ${moved}}`), observation);
  expect(titlesOf(plan, /^n3: .*(kornak\.service|join)|^n[12]: reload kornak\.service/)).toEqual(
    [/^n3: stop/, /^n1: reload/, /^n2: reload/, /^n3: join/, /^n3: .*start/].map((title) =>
      expect.stringMatching(title),
    ),
  );
});
