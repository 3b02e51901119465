// The other half of the table: a seed chooses a mishap, whether it is undone, the kind of cluster, and a restart of the agent.
import { Chance } from '../../../sim/time/chance.ts';
import { MISHAPS, type Mishap, OTHER_MISHAPS, UNDONE_MISHAPS } from './mishaps.ts';

export const VICTIMS = ['primary', 'standby'] as const;

export interface Shape {
  readonly members: 2 | 3;
  /** The tag of the last member. */
  readonly tag?: 'nofailover' | 'nosync' | undefined;
  readonly isStrict: boolean;
  /** One more member, tagged `nosync` and `nofailover`, is being cloned for longer than the cell takes. */
  readonly hasSlowClone: boolean;
}

export interface Cell {
  /** `standby` is a synchronous one. */
  readonly victim: (typeof VICTIMS)[number];
  readonly mishap: Mishap;
  readonly shape: Shape;
  /** Only a mishap that is undone can hit all hosts. */
  readonly hitsAllHosts?: boolean;
  /** It happens before a mishap is undone, and otherwise after the routine work. A stopped agent stops PostgreSQL too. */
  readonly restart?: 'killed' | 'stopped' | undefined;
  readonly seed?: number;
}

const STANDARD: Shape = { members: 3, isStrict: false, hasSlowClone: false };

/** Setup chooses quorum mode for exactly three members without tags. */
export function isQuorum({ members, tag, hasSlowClone }: Shape): boolean {
  return members === 3 && tag === undefined && !hasSlowClone;
}

export function tableCells(victim: Cell['victim']): readonly Cell[] {
  return MISHAPS.map((mishap) => ({ victim, mishap, shape: STANDARD }));
}

/** The first seeds, and later ones that reach a fault of 0.10.0 or a wait for an operator. A new mishap or choice changes their cells. */
export const SEEDS = [...Array.from({ length: 20 }, (_, at) => at + 1), 35, 36, 65, 78, 107, 1141];

export function cellOf(seed: number): Cell {
  const chance = new Chance(seed).fork();
  for (;;) {
    const cell = { ...draw(chance), seed };
    if (isJudged(cell)) return cell;
  }
}

function draw(chance: Chance): Cell {
  const members = chance.oneOf(2, 3);
  // A pair whose standby is tagged nosync replicates asynchronously.
  const tag = chance.oneOf(undefined, 'nofailover', members === 3 ? 'nosync' : undefined);
  const shape = { members, tag, isStrict: chance.happens(0.4), hasSlowClone: chance.happens(0.25) } as const;
  const mishap = chance.pick(chance.oneOf(UNDONE_MISHAPS, UNDONE_MISHAPS, MISHAPS, OTHER_MISHAPS));
  if (mishap === undefined) throw new Error('a list of mishaps is empty');
  return {
    victim: chance.oneOf('primary', 'primary', 'standby'),
    mishap,
    shape,
    hitsAllHosts: mishap.undo !== undefined && chance.happens(0.5),
    restart: chance.oneOf(undefined, undefined, 'killed', 'stopped'),
  };
}

/** A healthy member can lead, without the victim. */
function hasSuccessor({ victim, shape }: Cell): boolean {
  return victim === 'standby' || shape.members === 3 || shape.tag !== 'nofailover';
}

/** In strict mode, no healthy member is left to confirm the commits. */
function needsVictimAsStandby({ shape }: Cell): boolean {
  return shape.isStrict && (shape.members === 2 || shape.tag === 'nosync');
}

/** Leaves out the listed exceptions, and clusters that cannot do without a machine that stays broken. */
function isJudged(cell: Cell): boolean {
  const { mishap, victim } = cell;
  if (mishap.refusesOnlyClients === true || (mishap.onlyOn ?? victim) !== victim) return false;
  return (mishap.undo ?? mishap.repair) !== undefined || (hasSuccessor(cell) && !needsVictimAsStandby(cell));
}

/** No member that may lead has intact data, or the only possible standby holds files of unknown origin. */
export function mayWaitForOperator(cell: Cell): boolean {
  const { repair } = cell.mishap;
  if (repair === undefined || repair === 'none needed') return false;
  return cell.hitsAllHosts === true || !hasSuccessor(cell) || (repair === 'reinit' && needsVictimAsStandby(cell));
}

export function cellName({ victim, mishap, shape, hitsAllHosts, restart, seed }: Cell): string {
  const name = `${hitsAllHosts === true ? 'all hosts' : victim} ${mishap.name}`;
  if (seed === undefined) return name;
  const choices = [
    `${shape.members} members`,
    shape.tag,
    shape.isStrict && 'strict',
    shape.hasSlowClone && 'slow clone',
    restart && `agent ${restart}`,
  ];
  return `seed ${seed}: ${[name, ...choices].filter((choice) => typeof choice === 'string').join(', ')}`;
}
