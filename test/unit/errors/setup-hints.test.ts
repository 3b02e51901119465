import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ERROR_AREAS } from '../../../src/errors/catalog.ts';
import { ALERTS_ERRORS } from '../../../src/errors/features/alerts.ts';
import { replaceHints } from '../../../src/errors/problem.ts';
import { SETUP_HINTS } from '../../../src/errors/setup-hints.ts';
import { chooseHintsFor } from '../../../src/system/setup-host.ts';

const templates = ERROR_AREAS.flatMap(({ errors }) => Object.values(errors).map(({ template }) => template));
const BY_HAND = /edit-config|kornak\.(backup|alerts|dashboard)|apt-get|tls init|(haproxy|pgbouncer) generate|forget/;
/** Setup leaves these settings alone, or the error cannot occur in what it installs. */
const ALSO_RIGHT = new Set(
  'KN0132 KN0146 KN0301 KN0420 KN0452 KN0868 KN0914 KN3106 KN4601 KN6003 KN6004 KN7106 KN8107 KN8404 KN8502'.split(' '),
);

test('a hint that advises a change by hand has a version for setup', () => {
  const codes = templates
    .filter(({ code, hint }) => BY_HAND.test(hint) && !code.startsWith('KN9'))
    .map((it) => it.code);
  expect(codes.filter((code) => !(code in SETUP_HINTS) && !ALSO_RIGHT.has(code))).toEqual([]);
});

test('each belongs to an error, and uses only its placeholders', () => {
  const wrong = Object.entries(SETUP_HINTS).filter(([code, hint]) => {
    const error = templates.find((it) => it.code === code);
    return error === undefined || hint.match(/\{\w+\}/g)?.some((name) => !(error.message + error.hint).includes(name));
  });
  expect(wrong).toEqual([]);
});

test("they apply only if setup's manifest is beside the member's file", () => {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-hints-'));
  onTestFinished(() => {
    replaceHints({});
    rmSync(dir, { recursive: true });
  });
  chooseHintsFor(join(dir, 'kornak.yml'));
  expect(ALERTS_ERRORS.noChannels().hint).toContain('kornakctl reload');
  writeFileSync(join(dir, 'setup.json'), '{}');
  chooseHintsFor(join(dir, 'kornak.yml'));
  expect(ALERTS_ERRORS.noChannels().hint).toContain('kornakctl setup apply');
});
