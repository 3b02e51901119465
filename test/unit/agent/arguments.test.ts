import { expect, test } from 'vitest';
import { readArguments, usage } from '../../../src/agent/arguments.ts';
import { AGENT_ERRORS } from '../../../src/errors/agent.ts';

test('--supervise passes the files to the agent, even one that begins with a dash', () => {
  expect(readArguments(['--supervise', 'a.yml', 'b'])).toEqual({ kind: 'supervise', agentArgs: ['--', 'a.yml', 'b'] });
  expect(readArguments(['--supervise', '--', '-x.yml'])).toEqual({ kind: 'supervise', agentArgs: ['--', '-x.yml'] });
  expect(readArguments(['--', '-x.yml'])).toEqual({ kind: 'run', paths: ['-x.yml'] });
});

test('--supervise rejects incompatible options, and is listed in --help', () => {
  expect(() => readArguments(['--supervise', '--validate-config', 'a.yml'])).toThrow(
    AGENT_ERRORS.conflictingModes({ mode: 'supervise', other: 'validate-config' }).message,
  );
  expect(() => readArguments(['--supervise', '--strict', 'a.yml'])).toThrow(AGENT_ERRORS.needsValidateConfig().message);
  expect(readArguments(['--supervise', '--help'])).toEqual({ kind: 'help' });
  expect(usage).toContain('--supervise');
});
