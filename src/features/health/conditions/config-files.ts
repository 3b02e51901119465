// Files whose mistakes do no harm until the next start.
import { type Conditions, eachServer, type Fix, type Symptom } from '../condition.ts';
import type { BrokenFile } from '../facts/member-facts.ts';
import { bySetup, ctl } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';

const SETUP_MS = 3_600_000;

export const CONFIG_FILE_CONDITIONS = {
  config_file_invalid: {
    title: 'file would stop the next start',
    severity: 'warning',
    about: 'member',
    heldBySetupMs: SETUP_MS,
    hint: 'correct that file, before the member restarts',
    detect: eachServer(({ member, broken_files: files }, _, snapshot) =>
      files?.map((broken): Symptom => ({
        summary: `${broken.file} on ${member} would stop the next start of ${broken.program === 'agent' ? 'the agent' : 'PostgreSQL'}: ${broken.problem}`,
        ...fixFor(broken, member, snapshot),
      })),
    ),
  },
} satisfies Conditions;

function fixFor({ program, file }: BrokenFile, member: string, snapshot: Snapshot): Fix {
  const caution = `Do not restart or reboot ${member} until then.`;
  const origin = file.endsWith('/postgresql.auto.conf') ? ', or remove the setting there with ALTER SYSTEM RESET' : '';
  return {
    fix: `Correct that file on ${member}${origin}. ${caution}`,
    commands: [ctl('reload', snapshot.cluster, member)],
    ...(program === 'agent' && bySetup(snapshot, `Correct that file, or let setup restore it. ${caution}`)),
  };
}
