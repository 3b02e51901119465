// Compares a proposal with the dynamic configuration and with what the members run.
import { parameterText } from '../../../core/settings/parameter-text.ts';
import { integerFromText } from '../../../core/settings/quantity.ts';
import type { SettingMap } from '../../../core/settings/read-settings.ts';
import type { Hardware } from '../hardware.ts';
import type { TuningFacts } from '../status.ts';
import type { Proposal } from './propose.ts';

export interface TuningRow extends Proposal {
  /** The name as the dynamic configuration spells it. */
  readonly key: string;
  /** The values in effect, if members differ separated by a slash. */
  readonly current: string;
  /** Some member runs with another value. */
  readonly isDifferent: boolean;
  readonly needsRestart: boolean;
  readonly isToWrite: boolean;
}

/** Members on one machine divide it evenly, unless their own limits are lower. */
export function shareOfMachine({ hardware, machine }: TuningFacts, all: readonly TuningFacts[]): Hardware {
  const count = machine.id === undefined ? 1 : all.filter((other) => other.machine.id === machine.id).length;
  if (count === 1) return hardware;
  return {
    ...hardware,
    memoryBytes: Math.min(hardware.memoryBytes, machine.memory_bytes / count),
    cores: Math.min(hardware.cores, Math.max(1, Math.floor(machine.cores / count))),
  };
}

export function compareTuning(
  proposals: readonly Proposal[],
  parameters: SettingMap,
  members: readonly TuningFacts[],
): readonly TuningRow[] {
  return proposals.map((proposal) => {
    const key = Object.keys(parameters).findLast((name) => name.toLowerCase() === proposal.name) ?? proposal.name;
    const stored = parameterText(parameters[key]);
    const running = members.flatMap(({ settings }) => settings.filter(({ name }) => name === proposal.name));
    const unit = running[0]?.unit ?? undefined;
    const differs = (text: string): boolean => !isSameValue(text, String(proposal.value), unit);
    const values = running.length > 0 ? [...new Set(running.map(({ value }) => value))] : [stored ?? 'unknown'];
    const isDifferent = values.some(differs);
    return {
      ...proposal,
      key,
      current: values.join(' / '),
      isDifferent,
      needsRestart: isDifferent && running.some((setting) => setting.needs_restart),
      isToWrite: stored === undefined ? isDifferent : differs(stored),
    };
  });
}

function isSameValue(a: string, b: string, unit: string | undefined): boolean {
  const [first, second] = [a, b].map((text) => (unit === undefined ? Number(text) : integerFromText(text, unit)));
  return a === b || (first !== undefined && first === second);
}
