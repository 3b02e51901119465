import { expect, test } from 'vitest';
import { reviewHaproxyConfig } from '../../../src/features/routing/haproxy/review.ts';
import { writerUrl } from '../../../src/setup/drill/writer.ts';
import { endpointsOf } from '../../../src/setup/render/endpoints-file.ts';
import { haproxyFiles } from '../../../src/setup/render/proxy-files.ts';
import { blueprintOf, specOf } from './fixtures.ts';

test.each([
  ['load_balancer: "db.example:5000"', 'host name'],
  ['load_balancer: 10.0.0.2', 'address of a host'],
  ['load_balancer: db.example, hosts: []', 'needs proxy hosts'],
  ['load_balancer: db.example, gate: false', 'needs the gate'],
  ['health_port: 6432', 'used twice'],
])('the cluster file refuses "%s"', (keys, reason) => {
  expect(() => specOf([1, 2, 3], `proxy: {${keys}}`)).toThrow(reason);
});

test('a file that already uses port 5002 stays valid', () => {
  expect(specOf([1], 'proxy: {pool_port: 5002, stats_port: 5003}').proxy.healthPort).toBe(5004);
});

test('the drill writes through the load balancer', () => {
  const spec = specOf([1, 2, 3], 'proxy: {load_balancer: db.example}');
  expect(writerUrl(endpointsOf({ spec }), 'ca.crt')).toContain('@db.example:5000/');
});

test('"haproxy check" accepts the health URLs', () => {
  const spec = specOf([1]);
  const [file] = spec.hosts.flatMap((host) => haproxyFiles(host, blueprintOf(spec)));
  expect(reviewHaproxyConfig(file?.content ?? '')).toEqual([]);
});
