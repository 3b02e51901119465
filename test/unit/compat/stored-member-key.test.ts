// A member's key in etcd.
import { describe, expect, test } from 'vitest';
import { decodeMember, encodeMember } from '../../../src/core/layout/member-key.ts';
import { hasLostFiles } from '../../../src/core/model/fitness.ts';
import { storedBy } from './stored.ts';

describe('stored by 0.4.0', () => {
  const stored = storedBy('0.4.0');
  const at = (lsn: bigint) => ({ timeline: 2, lsn });

  test.each(Object.entries(stored.members))('a member whose WAL is %s', (state, text) => {
    expect(decodeMember(text).value.kornak?.wal).toEqual({ state, end: at(5000n) });
  });
});

describe('stored by 0.5.0', () => {
  const stored = storedBy('0.5.0');

  test("a member's concerns, refused logins, slots and unchecked WAL", () => {
    const { value } = decodeMember(stored.member);
    expect(value.kornak).toMatchObject({ walUnchecked: true, slots: { ready: ['feed'] } });
    expect(JSON.parse(encodeMember(value))).toMatchObject(JSON.parse(stored.member));
  });
});

describe('stored by 0.6.0', () => {
  const stored = storedBy('0.6.0');

  test("a member's collation libraries, its need for a rebuild and its suspicion", () => {
    const { value } = decodeMember(stored.member);
    expect(value.kornak).toMatchObject({ sortLibraries: { c: '2.41' }, concerns: [{ kind: 'reindex' }], suspects: 7 });
    expect(JSON.parse(encodeMember(value))).toMatchObject(JSON.parse(stored.member));
  });
});

describe('stored by 0.7.0', () => {
  const stored = storedBy('0.7.0');

  test("a member's damage, its update and its room for WAL", () => {
    const { value } = decodeMember(stored.member);
    expect(value.kornak).toMatchObject({ walRoomMiB: 900, concerns: [{ kind: 'damage' }, { kind: 'updating' }] });
    expect(JSON.parse(encodeMember(value))).toMatchObject(JSON.parse(stored.member));
  });
});

describe('stored by 0.8.0', () => {
  const stored = storedBy('0.8.0');

  test("a member's successor checks and the end of its WAL, with no claim that it receives WAL or not", () => {
    const { value } = decodeMember(stored.member);
    expect(value.kornak).toMatchObject({
      successorCheck: { id: 41, kind: 'space' },
      passedCheck: 37,
      crashEnd: { lsn: 5000n },
    });
    expect(value.kornak?.receivesWal).toBeUndefined();
    expect(JSON.parse(encodeMember(value))).toEqual(JSON.parse(stored.member));
  });
});

describe('stored by 0.9.0', () => {
  const stored = storedBy('0.9.0');

  test('a standby that receives WAL although it rejects its agent, and its capabilities', () => {
    const { value } = decodeMember(stored.member);
    expect(value.kornak?.receivesWal).toBe(true);
    expect(value.kornak?.can).toEqual(expect.arrayContaining(['prepare', 'keeps-backups']));
    expect(JSON.parse(encodeMember(value))).toMatchObject(JSON.parse(stored.member));
  });
});

describe('stored by 0.10.0', () => {
  const stored = storedBy('0.10.0');

  test('a member that has lost files', () => {
    const { value } = decodeMember(stored.member);
    expect(hasLostFiles(value)).toBe(true);
    expect(JSON.parse(encodeMember(value))).toMatchObject(JSON.parse(stored.member));
  });
});

describe('stored by 0.11.0', () => {
  const stored = storedBy('0.11.0');

  test('the key of a member that has handed over', () => {
    const before = decodeMember(storedBy('0.10.0').member);
    expect(decodeMember(stored.member)).toMatchObject(before);
  });
});

describe('stored by 0.12.0', () => {
  const stored = storedBy('0.12.0');

  test("a member's concerns about its machine, its reloads and its watchdog", () => {
    const kinds = decodeMember(stored.member).value.kornak?.concerns?.map(({ kind }) => kind);
    expect(kinds).toEqual(['machine', 'reload', 'watchdog']);
  });
});

describe('stored by 0.13.0', () => {
  test("a member's release", () => {
    expect(decodeMember(storedBy('0.13.0').member).value.kornak?.release).toBe('0.13.0');
  });
});
