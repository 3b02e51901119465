import { expect, test } from 'vitest';
import { ALERTS_SETTINGS } from '../../../src/config/features/alerts.ts';
import { featureRefusals } from '../../../src/config/features/feature-settings.ts';
import { formatFinding } from '../../../src/config/finding.ts';
import type { Report } from '../../../src/config/report.ts';
import { greetingName, tlsOptionsOf } from '../../../src/features/alerts/channels/smtp.ts';
import { alertSettings } from '../../support/alert-builders.ts';

const URL = 'https://example.com/s3cret';
const SMTP = { host: 'mail.example.com', from: 'kornak@example.com', to: 'dba@example.com' };

function findingsOf(alerts: Record<string, unknown>): string {
  const report: Report = { document: { map: { alerts }, places: new Map() }, findings: [] };
  ALERTS_SETTINGS.decode(alerts, { path: ['alerts'], report });
  return report.findings.map((finding) => `${finding.severity} ${formatFinding(finding)}`).join('\n');
}

test('channels are named after their type unless they have a name', () => {
  const webhook = { webhook: { url: URL } };
  const { channels } = alertSettings({ channels: [webhook, webhook, { name: 'pager', command: 'page "on call"' }] });
  expect(channels.map(({ name }) => name)).toEqual(['webhook', 'webhook-2', 'pager']);
  expect(channels[2]?.target).toEqual(['page', 'on call']);
  expect(JSON.stringify(channels)).not.toContain('s3cret');
});

test('thresholds take units', () => {
  expect(alertSettings({ replica_lag: '1GB', backup_age: '8d', delay: 0 })).toMatchObject({
    replicaLagBytes: 2 ** 30,
    backupAgeMs: 8 * 86_400_000,
    delayMs: 0,
  });
});

test.each([
  [{ webhook: { url: URL } }, 'must be a list of maps'],
  [[{ teams: { url: URL } }], 'must have exactly one of the keys webhook, slack'],
  [[{ webhook: { url: URL }, slack: { url: URL } }], 'must have exactly one of the keys'],
  [[{ webhook: URL }], 'must be a map'],
  [[{ webhook: null }], 'is required'],
  [[{ webhook: { url: 'example.com/s3cret' } }], 'must be a URL'],
  [[{ webhook: { url: URL, headers: { 'X-Key': 's3cret\r\nHost: x' } } }], 'one line of ASCII text'],
  [[{ telegram: { token: '1:s3cret/../x', chat_id: 1 } }], 'must be a bot token'],
  [[{ smtp: { ...SMTP, host: 'mail.example.com:25' } }], 'without a port'],
  [[{ smtp: { ...SMTP, to: 'dba' } }], 'must be a mail address'],
  [[{ smtp: { ...SMTP, password: 's3cret' } }], 'both username and password'],
  [[{ command: ' ' }], 'has an empty command'],
  [
    [
      { name: 'x', command: 'a' },
      { name: 'x', command: 'b' },
    ],
    'two channels named x',
  ],
])('rejects the channels %j without showing a secret', (channels, reason) => {
  const findings = findingsOf({ channels });
  expect(findings).toMatch(/^error /);
  expect(findings).toContain(reason);
  expect(findings).not.toContain('s3cret');
});

test('a misspelled key in a channel is a warning', () => {
  expect(findingsOf({ channels: [{ smtp: { ...SMTP, prot: 25 } }] })).toMatch(/^warning alerts.channels.0.smtp.prot/);
});

test('channels and the heartbeat URL cannot be stored in etcd', () => {
  expect(featureRefusals({ kornak: { alerts: { channels: [{ command: 'x' }], heartbeat_url: URL } } })).toHaveLength(2);
});

test.each([
  [{ username: 'u', password: 'p' }, { requireTLS: true }],
  [{}, {}],
  [{ port: 465 }, { secure: true }],
  [{ host: 'localhost', username: 'u', password: 'p' }, { ignoreTLS: true }],
  [{ tls: 'none' }, { ignoreTLS: true }],
])('SMTP with %j uses %j', (written, expected) => {
  const [channel] = alertSettings({ channels: [{ smtp: { ...SMTP, ...written } }] }).channels;
  const options = channel?.type === 'smtp' ? tlsOptionsOf(channel.target) : undefined;
  expect(options).toEqual({ secure: false, requireTLS: false, ignoreTLS: false, ...expected });
});

test.each([
  ['pg1.example.org', 'kornak@example.com', 'pg1.example.org'],
  ['pg1', 'Kornak <kornak@example.com>', 'example.com'],
  ['localhost.localdomain', 'kornak@пример.example', 'xn--e1afmkfd.example'],
  ['pg1', 'root@localhost', 'pg1'],
])('host %s with the sender %s greets the mail server as %s', (host, from, expected) => {
  expect(greetingName(host, from)).toBe(expected);
});
