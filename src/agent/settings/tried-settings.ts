// Tracks which configured settings have passed a test on this member. PostgreSQL gets only those.
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { trialLineToText, type TrialLine } from '../../core/config-change/settings-trial.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { AGENT_ERRORS } from '../../errors/agent.ts';
import type { Log } from '../../ports/log.ts';
import { logProblem } from '../log/log-problem.ts';
import { type Accepted, readAccepted, type Refusals } from './accepted-file.ts';
import { type Layers, layersOf, type LiveConfig } from './live-config.ts';
import type { ServerSurroundings } from './server-options.ts';
import { type TrialRequest, tryLayers, type Verdict } from './try-layers.ts';

type Which = keyof Layers;

const NAMES = { local: 'the local configuration', shared: '/config' } as const;
const AGAIN_MS = 15_000;
const NOTHING = { asked: {}, used: {}, corrected: [] };

export class TriedSettings {
  accepted: Accepted = { local: NOTHING, shared: NOTHING };
  refusals: Refusals = {};
  readonly #live: LiveConfig;
  readonly #around: ServerSurroundings;
  readonly #log: Log;
  /** The layers whose corrected parameters must be tested again. */
  readonly #toRetest = new Set<Which>();
  /** Earliest retry after a test that could not run. */
  #notBeforeMs = 0;

  constructor(live: LiveConfig, around: ServerSurroundings, log: Log) {
    this.#live = live;
    this.#around = around;
    this.#log = log;
  }

  /** Starts from the settings that the previous agent accepted. Without those, the first server start is the test. */
  async begin(): Promise<void> {
    const read = await readAccepted(this.#around);
    const kept = read !== undefined && this.#isUsable(read.accepted) ? read : undefined;
    this.refusals = kept?.refusals ?? {};
    if (kept?.fitsData === true) return this.#use(kept.accepted);
    const asked =
      kept === undefined
        ? layersOf(this.#live.sources)
        : { local: kept.accepted.local.asked, shared: kept.accepted.shared.asked };
    this.#accept(asked, await this.#try({ asked, depth: 'first' }));
  }

  /** Whether the layer has changes that are neither accepted nor rejected. */
  isDue(which: Which): boolean {
    return !isDeepStrictEqual(this.#written(which), this.accepted[which].asked) && this.refusal(which) === undefined;
  }

  /** Why the current content of the layer was rejected. */
  refusal(which: Which): string | undefined {
    const refused = this.refusals[which];
    return isDeepStrictEqual(this.#written(which), refused?.asked) ? refused?.why : undefined;
  }

  /** Tests rejected and corrected settings again: a missing library, file or locale may exist by now. */
  reconsider(): void {
    this.refusals = {};
    this.#notBeforeMs = 0;
    for (const which of ['local', 'shared'] as const)
      if (this.accepted[which].corrected.length > 0) this.#toRetest.add(which);
  }

  /** Tests the layer if it has changed. Returns whether the server's settings change. A test start needs a data directory. */
  async settle(which: Which, hasData: boolean): Promise<boolean> {
    const { clock } = this.#around;
    if (clock.bootMs() < this.#notBeforeMs || !(this.#toRetest.delete(which) || this.isDue(which))) return false;
    const asked = this.#written(which);
    const verdict = await this.#try({ asked: { [which]: asked }, depth: this.#depth(hasData) });
    const refused = verdict.lines.find(({ outcome }) => outcome === 'refused');
    const report = verdict.lines
      .filter(({ outcome }) => outcome !== 'corrected')
      .map(trialLineToText)
      .join('; ');
    if (verdict.isUntried === true) {
      logProblem(this.#log, 'WARNING', AGENT_ERRORS.settingsUntested({ source: NAMES[which], report }));
      this.#notBeforeMs = clock.bootMs() + AGAIN_MS;
      return false;
    }
    if (refused !== undefined) {
      logProblem(this.#log, 'ERROR', AGENT_ERRORS.settingsRejected({ source: NAMES[which], report }));
      this.refusals = { ...this.refusals, [which]: { asked, why: `${refused.text} (${refused.means})` } };
      return false;
    }
    this.#log.log('INFO', `tested the settings in ${NAMES[which]}: ${report}`);
    const isChanged = !isDeepStrictEqual(verdict.layers[which], this.accepted[which].used);
    this.#accept({ [which]: asked }, verdict);
    // One layer may have been rejected because it depends on the other.
    if (isChanged) this.refusals = {};
    return isChanged;
  }

  /** Tests a dynamic configuration without applying it. Omits the corrections that the current one already has. */
  async tryOut(shared: SettingMap): Promise<readonly TrialLine[]> {
    const asked = { shared: layersOf({ ...this.#live.sources, shared }).shared };
    const { lines } = await this.#try({ asked, depth: this.#depth(true) }, 'asked');
    return lines.filter(({ text }) => !this.accepted.shared.corrected.includes(text));
  }

  #depth(hasData: boolean): TrialRequest['depth'] {
    return hasData && this.#live.now.kornak.triesSettings ? 'start' : 'parameters';
  }

  #written(which: Which): SettingMap {
    return layersOf(this.#live.sources)[which];
  }

  #try(request: Omit<TrialRequest, 'dir'>, name = 'trial'): Promise<Verdict> {
    return tryLayers(this.#live, this.#around, { ...request, dir: join(this.#around.stateDir, name) });
  }

  #accept(asked: Partial<Layers>, verdict: Verdict): void {
    const next = { ...this.accepted };
    for (const which of ['local', 'shared'] as const) {
      if (asked[which] === undefined) continue;
      const lines = verdict.corrected[which] ?? [];
      const news = lines.filter(({ text }) => !next[which].corrected.includes(text));
      for (const { text, means } of news) this.#log.log('WARNING', `${NAMES[which]}: ${text} (${means})`);
      next[which] = { asked: asked[which], used: verdict.layers[which], corrected: lines.map(({ text }) => text) };
    }
    this.#use(next);
  }

  #use(accepted: Accepted): void {
    this.#live.take({ layers: usedOf(accepted) });
    this.accepted = accepted;
  }

  #isUsable(accepted: Accepted): boolean {
    try {
      this.#live.outcomeOf({ layers: usedOf(accepted) });
      return true;
    } catch {
      return false;
    }
  }
}

function usedOf({ local, shared }: Accepted): Layers {
  return { local: local.used, shared: shared.used };
}
