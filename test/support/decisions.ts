import { type TestMember, until } from './kornak-cluster.ts';

/** Waits until the member's last decision comes from this rule, and returns its reason. A timeout reports the actual rule. */
export async function decides(member: TestMember, rule: string, withinMs = 30_000): Promise<string> {
  let last = 'no response';
  return await until(
    `${member.name} decides by ${rule}`,
    async () => {
      const { json } = await member.api('/kornak/explain');
      last = `${String(json['rule'])}: ${String(json['why'])}`;
      return json['rule'] === rule ? String(json['why']) : undefined;
    },
    withinMs,
  ).catch((error: unknown) => {
    throw new Error(`${member.name} did not reach rule ${rule}; last decision: ${last}`, { cause: error });
  });
}
