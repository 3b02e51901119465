import { generateKeyPairSync } from 'node:crypto';
import { expect, test } from 'vitest';
import { InvalidValue } from '../../../src/config/settings/declaration.ts';
import { checkedAnswer } from '../../../src/setup/init-forms.ts';

const AMAZON = { endpoint: 's3.eu-central-1.amazonaws.com' };
const ID = `AKIA${'X'.repeat(16)}`;
const SECRET = 'a/B+'.repeat(10);
const AZURE = Buffer.alloc(64).toString('base64');
const HOOK = 'https://hooks.slack.com/services/T1/B1/x';
const { privateKey } = generateKeyPairSync('ed25519');
const pem = (more = {}) => privateKey.export({ type: 'pkcs8', format: 'pem', ...more });
const openSsh = (cipher: string) =>
  `-----BEGIN OPENSSH PRIVATE KEY-----\n${btoa(`openssh-key-v1\0\0\0\0\0${cipher}`)}\n-----END OPENSSH PRIVATE KEY-----`;

const check = (name: string, answer: string, known = AMAZON) => checkedAnswer(...name.split('.'), answer, known);

test.each([
  ['s3.region', 'Europe (Frankfurt) eu-central-1', 'eu-central-1'],
  ['s3.key', `export AWS_ACCESS_KEY_ID="${ID}"`, ID],
  ['s3.key_secret', `aws_secret_access_key = ${SECRET}`, SECRET],
  ['azure.key', `DefaultEndpointsProtocol=https;AccountName=a;AccountKey=${AZURE};EndpointSuffix=b`, AZURE],
  ['sftp.key', pem().replaceAll('\n', '\r\n'), pem()],
  ['sftp.key', openSsh('none'), openSsh('none')],
  ['slack.url', `"${HOOK}"`, HOOK],
  ['telegram.token', 'https://api.telegram.org/bot12:A-b/getMe', '12:A-b'],
  ['smtp.password', '"my_key=a b"', '"my_key=a b"'],
])('%s is taken from what was pasted (%#)', (name, answer, value) => {
  expect(check(name, answer)).toBe(value);
});

test.each([
  ['s3.endpoint', 's3-website.eu-central-1.amazonaws.com'],
  ['s3.region', 'Frankfurt'],
  ['s3.region', 'eu-central-1a'],
  ['s3.region', 'us-east-1'],
  ['s3.key', SECRET],
  ['s3.key', ID.replace('AKIA', 'ASIA')],
  ['s3.key_secret', ID],
  ['s3.key_secret', '*************** Show'],
  ['azure.account', 'My Account'],
  ['azure.key', '?sv=2024&sig=abc'],
  ['gcs.key', '{"installed": {"client_id": "a"}}'],
  ['sftp.key', 'ssh-ed25519 AAAA'],
  ['sftp.key', pem({ cipher: 'aes-256-cbc', passphrase: 'word' })],
  ['sftp.key', openSsh('aes256-ctr')],
  ['slack.url', 'https://app.slack.com/client/T1/C1'],
  ['slack.url', 'https://hooks.slack.com/services/T1'],
  ['telegram.chat_id', 'Shop alerts'],
  ['telegram.token', 'shop_bot'],
  ['smtp.port', '993'],
])('%s that cannot work is refused (%#)', (name, answer) => {
  expect(() => check(name, answer)).toThrow(InvalidValue);
});

test("another provider's keys and regions need not look like Amazon's", () => {
  const other = { endpoint: 'minio.example.com' };
  expect(['s3.key', 's3.key_secret', 's3.region'].map((name) => check(name, 'a1', other))).toEqual(['a1', 'a1', 'a1']);
});
