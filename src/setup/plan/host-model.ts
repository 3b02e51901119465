// One host as the plan leaves it so far. Each method returns the steps for a change, and none if the host is already in that state.
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { Refusal } from '../../system/refusal.ts';
import { type Host, hostLabel } from '../cluster-file/cluster-spec.ts';
import type { ExistingFile, HostFacts } from '../observe/facts.ts';
import { sha256 } from '../observe/host-facts.ts';
import { PATHS, type Unit, UNITS } from '../render/layout.ts';
import type { HostSetup, ManagedFile } from '../render/managed-file.ts';
import type { Action, FileChange, Step } from './step.ts';

const PACKAGED_UNITS: Partial<Record<Unit, string>> = {
  [UNITS.agent]: PATHS.member,
  [UNITS.router]: PATHS.router,
  [UNITS.gate]: PATHS.gate,
};

export class HostModel {
  readonly host: Host;
  readonly facts: HostFacts;
  readonly #files: Map<string, ExistingFile>;
  readonly #running: Set<string>;
  readonly #enabled: Set<string>;
  readonly #pending: Set<string>;
  #owned: readonly string[];

  constructor(host: Host, facts: HostFacts) {
    const services = [...facts.services];
    const { name, address, roles, sshHost, site, tags } = host;
    this.host = { name, address, roles, sshHost, site, tags };
    this.facts = facts;
    this.#files = new Map(facts.files);
    this.#running = new Set(services.filter(([, state]) => state.isRunning).map(([unit]) => unit));
    this.#enabled = new Set(services.filter(([, state]) => state.isEnabled).map(([unit]) => unit));
    this.#pending = new Set(facts.pending);
    if (facts.hasFirewallDrift === true) this.#pending.add(`${UNITS.firewall}.reload`);
    if (facts.poolFilterFault === 'missing') this.#pending.add(`${UNITS.pgbouncer}.reload`);
    this.#owned = facts.manifest === undefined ? [] : [PATHS.manifest, ...facts.manifest.files];
  }

  step(action: Action): Step {
    return { ...action, host: this.host };
  }

  isRunning(unit: Unit): boolean {
    return this.#running.has(unit);
  }

  /** Writes `files`, and deletes the other files that setup owns. Throws Refusal if a file of someone else is in the way. */
  write(files: readonly ManagedFile[]): readonly Step[] {
    const obsolete = this.#owned.filter((path) => this.#files.has(path) && !files.some((file) => file.path === path));
    const changes: FileChange[] = [
      // The manifest is deleted last, since it says which files are ours.
      ...obsolete.toReversed().map((path) => ({ path, before: this.#files.get(path), after: undefined })),
      ...files
        .filter((file) => this.#differs(file))
        .map((after) => ({ path: after.path, before: this.#files.get(after.path), after })),
    ];
    const pending = [...new Set(changes.flatMap((change) => this.#markersFor(change)))];
    for (const marker of pending) this.#pending.add(marker);
    for (const { path, after } of changes)
      if (after === undefined) this.#files.delete(path);
      else this.#files.set(path, { ...after, sha256: sha256(after.content) });
    this.#owned = files.map(({ path }) => path);
    return changes.length === 0 ? [] : [this.step({ kind: 'files', changes, pending })];
  }

  start(unit: Unit): readonly Step[] {
    if (this.#running.has(unit) && this.#enabled.has(unit)) return [];
    if (!this.#running.has(unit)) this.#clearPending(unit);
    this.#running.add(unit);
    this.#enabled.add(unit);
    return [this.step({ kind: 'start', unit })];
  }

  /** The restart or reload that changed files call for. Without `mayRestart`, a restart stays pending and the unit is reloaded. */
  refresh(unit: Unit, mayRestart = true): readonly Step[] {
    if (!this.#running.has(unit)) return [];
    if (mayRestart && this.#pending.has(`${unit}.restart`)) {
      this.#clearPending(unit);
      return [this.step({ kind: 'restart', unit })];
    }
    return this.#pending.delete(`${unit}.reload`) ? [this.step({ kind: 'reload', unit })] : [];
  }

  /** Units that setup has started here, but that `setup` does not have. Last started first. */
  surplusUnits({ units }: Pick<HostSetup, 'units'>): readonly Unit[] {
    if (this.facts.manifest === undefined) return [];
    const present = Object.values(UNITS).filter((unit) => this.#running.has(unit) || this.#enabled.has(unit));
    return present.filter((unit) => !units.includes(unit) && this.#isOurs(unit)).toReversed();
  }

  stop(unit: Unit): readonly Step[] {
    const wasOn = [this.#running.delete(unit), this.#enabled.delete(unit)].includes(true);
    this.#clearPending(unit);
    return wasOn ? [this.step(unit === UNITS.agent ? { kind: 'leaveCluster' } : { kind: 'stop', unit })] : [];
  }

  /** The package's units may run with a configuration that somebody else wrote. */
  #isOurs(unit: Unit): boolean {
    const config = PACKAGED_UNITS[unit];
    return config === undefined || this.#owned.includes(config);
  }

  #clearPending(unit: Unit): void {
    for (const action of ['reload', 'restart']) this.#pending.delete(`${unit}.${action}`);
  }

  #differs({ path, content, owner, mode, isInitial }: ManagedFile): boolean {
    const before = this.#files.get(path);
    if (before === undefined) return true;
    if (!this.#owned.includes(path) && before.content !== content)
      throw new Refusal(SETUP_ERRORS.foreignFile({ host: hostLabel(this.host), path }));
    return isInitial === undefined && (before.content !== content || before.owner !== owner || before.mode !== mode);
  }

  #markersFor({ before, after }: FileChange): readonly string[] {
    if (after === undefined || before?.content === after.content) return [];
    const markers = (units: readonly Unit[], action: string): readonly string[] =>
      units.filter((unit) => this.#running.has(unit)).map((unit) => `${unit}.${action}`);
    return [
      ...markers(after.reloads ?? [], 'reload'),
      ...markers(unitsToRestart(after, before?.content ?? ''), 'restart'),
    ];
  }
}

function unitsToRestart({ content, restarts }: ManagedFile, before: string): readonly Unit[] {
  const { units = [], part } = restarts ?? {};
  return part !== undefined && part.exec(before)?.[0] === part.exec(content)?.[0] ? [] : units;
}
