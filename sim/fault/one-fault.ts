// Setup's default cluster of three with a single fault. A12 and A15 judge it.
import type { BadMachine, Options } from '../options.ts';
import { Chance } from '../time/chance.ts';
import { withBadMachine } from './bad-machine.ts';
import { BAD_MACHINE_FAULTS, type LastingFault, MACHINE_FAULTS } from './kinds.ts';

/** The seeds from this one on have one fault in the default mode. */
export const FIRST_SEED_WITH_ONE_FAULT = 4_000_000;

/** Half of the seeds have one of these, which most often leave one replica ahead of the other. */
const SUDDEN: readonly LastingFault[] = [
  'machine-crash',
  'machine-freeze',
  'postgres-kill',
  'postmaster-kill',
  'reboot',
];

export function withOneFault(options: Options, given: BadMachine = {}): Options {
  const chance = new Chance(options.seed ^ 0x2b7e1516);
  const fault = chance.pick(chance.happens(0.5) ? SUDDEN : [...MACHINE_FAULTS, ...BAD_MACHINE_FAULTS]) ?? 'reboot';
  const defaults = {
    isQuorum: true,
    isStrict: false,
    requiresStandby: true,
    synchronousNodeCount: 1,
    maximumLagOnSyncnodeBytes: -1,
    isFailsafe: true,
    primaryRaceBackoffMs: 0,
    thinkMs: 150,
  };
  const badMachine = { faults: [fault], trailsByMs: chance.oneOf(0, 30, 200), awaitsNoRepair: true, ...given } as const;
  return { ...withBadMachine({ ...options, ...defaults }, badMachine), isLeaseDefault: true };
}
