// An operator who knows nothing, and types what Kornak advises.
import type { Member } from '../../../src/local/cluster/member.ts';

const RECENT_LINES = 20;

async function type(member: Member, words: readonly string[], note: (text: string) => void): Promise<string> {
  const { code, stdout, stderr } = await member.ctl(...words);
  note(`kornakctl ${words.join(' ')} exits with ${code}: ${stdout}${stderr}`);
  return stdout;
}

/** The command of `recover --plan`, or else the reinit that the log of a stopped member asks for. */
async function findAdvice(members: readonly Member[], scope: string, note: (text: string) => void) {
  const [first] = members;
  const plan = first && (await type(first, ['recover', scope, '--plan'], note));
  const command = /run: kornakctl (.+)$/m.exec(plan ?? '')?.[1];
  const tagged = members.find(({ name }) => plan?.includes(`To let ${name} take over, remove nofailover`));
  await tagged?.edit({ tags: { nofailover: null } });
  if (first !== undefined && command !== undefined) return { member: first, words: command.split(' ') };
  for (const member of members) {
    const recent = (await member.log()).split('\n').slice(-RECENT_LINES).join('\n');
    if (recent.includes('kornakctl reinit') && (await member.isStandby()) === undefined)
      return { member, words: ['reinit', scope, member.name, '--force'] };
  }
  return undefined;
}

/** Returns the name of the command that it ran. Undefined if there was no advice. */
export async function followAdvice(
  members: readonly Member[],
  scope: string,
  note: (text: string) => void,
): Promise<string | undefined> {
  const advice = await findAdvice(members, scope, note);
  if (advice !== undefined) await type(advice.member, advice.words, note);
  return advice?.words[0];
}
