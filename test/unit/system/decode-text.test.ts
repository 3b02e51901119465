import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { formatFinding } from '../../../src/config/finding.ts';
import { load } from '../../../src/config/load.ts';
import { RealTerminal } from '../../../src/ctl/terminal/real-terminal.ts';

const dir = mkdtempSync(join(tmpdir(), 'kornak-encoding-'));
afterAll(() => rmSync(dir, { recursive: true }));

const SECRET = 'Zürich 東京 🐘';

function file(name: string, bytes: Buffer): string {
  writeFileSync(join(dir, name), bytes, { mode: 0o600 });
  return join(dir, name);
}

function memberFile(superuser: object): string {
  return JSON.stringify({
    scope: 'shop',
    name: 'pg1',
    restapi: { listen: '10.0.0.1:8008' },
    etcd3: { host: '10.0.0.1:2379' },
    postgresql: {
      listen: '10.0.0.1:5432',
      data_dir: '/data',
      authentication: { replication: { username: 'r' }, superuser },
    },
  });
}

const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
const utf32 = (text: string): Buffer => Buffer.from(Uint32Array.from(text, (char) => char.codePointAt(0) ?? 0).buffer);

describe.each([
  ['UTF-8', (text: string) => Buffer.from(text)],
  ['UTF-8 with a byte order mark', (text: string) => Buffer.from(`\uFEFF${text}`)],
  ['UTF-16LE', (text: string) => utf16(`\uFEFF${text}`)],
  ['UTF-16BE', (text: string) => utf16(`\uFEFF${text}`).swap16()],
])('%s is read', (_, encoded) => {
  test("in a member's file and its password file", async () => {
    const text = memberFile({ password_file: file('secret', encoded(`${SECRET}\r\n`)) });
    const { config } = await load([file('member.yml', encoded(text))], {});
    expect(config?.postgresql.superuser.password?.reveal()).toBe(SECRET);
  });

  test("in a command's input", async () => {
    expect(await new RealTerminal().read(file('input', encoded(SECRET)))).toBe(SECRET);
  });
});

describe.each([
  ['UTF-16LE without a byte order mark', utf16],
  ['UTF-16BE without a byte order mark', (text: string) => utf16(text).swap16()],
  ['UTF-32LE', (text: string) => utf32(`\uFEFF${text}`)],
  ['UTF-32BE', (text: string) => utf32(`\uFEFF${text}`).swap32()],
  ['UTF-32LE without a byte order mark', utf32],
  ['UTF-32BE without a byte order mark', (text: string) => utf32(text).swap32()],
])('%s is refused with its cause and the fix', (_, encoded) => {
  const errorsOf = async (path: string): Promise<readonly string[]> => {
    const { config, findings } = await load([path], {});
    expect(config).toBeUndefined();
    return findings.filter(({ severity }) => severity === 'error').map(formatFinding);
  };

  test("in a member's file", async () => {
    expect(await errorsOf(file('member.yml', encoded(memberFile({}))))).toEqual([
      expect.stringMatching(/member\.yml: is in UTF-32, or in UTF-16 without .* as UTF-8 \[KN3003]$/),
    ]);
  });

  test('in a password file', async () => {
    const text = memberFile({ password_file: file('secret', encoded(SECRET)) });
    expect(await errorsOf(file('member.yml', Buffer.from(text)))).toEqual([
      expect.stringMatching(/secret is in UTF-32, or in UTF-16 without .* as UTF-8/),
    ]);
  });

  test("in a command's input", async () => {
    await expect(new RealTerminal().read(file('input', encoded(SECRET)))).rejects.toMatchObject({
      problem: { code: 'KN3003' },
    });
  });
});
