// The election's own functions, exported so that reports match it. Nothing outside the core may base a decision on them.
export { type Contender, contenders } from '../election/contenders.ts';
export { currentVotes } from '../election/sync-set.ts';
export { unlistedBar } from '../election/unlisted.ts';
