import { expect, test } from 'vitest';
import { runCtl } from '../ctl/run-ctl.ts';

test.each(['restore --latest', 'restore --to-time soon', 'dump create', 'dump list', 'dump restore'])(
  'when "kornakctl %s" fails, it prints an object only with --json',
  async (command) => {
    const { code, session } = await runCtl([...command.split(' '), '--json']);
    expect(code).toBe(1);
    expect(JSON.parse(session.terminal.text)).toMatchObject({
      ok: false,
      code: expect.stringMatching(/^KN/) as string,
    });
    expect((await runCtl(command.split(' '))).session.terminal.text).toBe('');
  },
);
