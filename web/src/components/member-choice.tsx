import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Overview } from '../protocol.ts';
import { Select } from './layout.tsx';

/** A member and the control that selects it. It follows the leader until the user chooses. */
export function useMemberChoice({ members, leader }: Overview): readonly [name: string, control: VNode] {
  const [chosen, setChosen] = useState<string>();
  const fallback =
    members.find((it) => it.name === leader && it.level === 'ok') ?? members.find((it) => it.lsn !== undefined);
  const name = (members.find((it) => it.name === chosen) ?? fallback ?? members[0])?.name ?? '';
  const options = members.map((it) => [it.name, it.name === leader ? `${it.name} (leader)` : it.name] as const);
  return [name, <Select label="Member" value={name} options={options} onChange={setChosen} />];
}
