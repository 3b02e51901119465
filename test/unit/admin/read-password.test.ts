import { expect, test } from 'vitest';
import { ADMIN_ERRORS } from '../../../src/errors/features/admin.ts';
import { readPassword } from '../../../src/features/admin/cli/users/users.ts';
import { aSession, failure } from '../ctl/a-session.ts';

const read = (...answers: string[]) => readPassword('ann', { force: true }, aSession({ answers }));

test('without a terminal, a missing password names the options that give one', async () => {
  await expect(read()).rejects.toMatchObject(failure(ADMIN_ERRORS.noPassword));
  await expect(read('once')).rejects.toMatchObject(failure(ADMIN_ERRORS.noPassword));
  expect(await read('twice', 'twice')).toBe('twice');
});
