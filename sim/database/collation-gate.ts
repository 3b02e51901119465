// The adapter's side of the collation gate. It makes the real decisions, on catalogs that all servers share.
import { type GateState, gateStep } from '../../src/core/model/collation-gate.ts';
import { type CollationContext, type CollationMemory, judgeCollations } from '../../src/core/model/collations.ts';
import type { LocalFitness } from '../../src/core/model/fitness.ts';
import type { HostCollations, PgHost, PgServer } from './world.ts';

export interface Catalogs {
  /** The library that has written the data. */
  recorded: string;
  hasTextIndex: boolean;
}

const SURVEY_EVERY_MS = 30_000;
const CHECK_MS = 300;
const REBUILD_MS = 5_000;

export class SimGate implements HostCollations {
  readonly library: string;
  areWorkersStopped = false;
  wasClosed = false;
  private readonly host: PgHost;
  private readonly catalogs: Catalogs;
  private context: CollationContext = { isEnabled: true, hasSuccessor: false };
  private memory: CollationMemory | undefined;
  private survey = { isAffected: true, atMs: -Infinity };
  private checkDueMs = Infinity;
  private serving: PgServer | undefined;
  private rebuilding: PgServer | undefined;

  constructor(host: PgHost, catalogs: Catalogs, library: string) {
    this.host = host;
    this.catalogs = catalogs;
    this.library = library;
  }

  noteCluster(context: CollationContext): void {
    if (context.ownTerm !== this.context.ownTerm)
      this.checkDueMs = context.ownTerm === undefined ? Infinity : this.host.machine.agenda.nowMs + CHECK_MS;
    this.context = context;
  }

  noteStart(): void {
    this.areWorkersStopped = this.memory?.needsReindex === true && this.context.ownTerm !== undefined;
  }

  fitness(): LocalFitness {
    const { server } = this.host;
    if (server?.phase === 'up') this.judge(server);
    const { needsReindex = false, hasNewLibrary = false } = this.memory ?? {};
    return {
      missingVolumes: [],
      isCheckingVolumes: false,
      refusedLogins: [],
      concerns: needsReindex ? [{ kind: 'reindex', detail: 'one index' }] : [],
      sortLibraries: server !== undefined && server === this.serving ? { c: this.library } : undefined,
      gate: gateStep({
        role: this.role(),
        needsReindex,
        isUncertain: hasNewLibrary && !needsReindex && this.survey.atMs < this.checkDueMs,
        areWorkersStopped: this.areWorkersStopped,
      }),
    };
  }

  private role(): GateState['role'] {
    if (this.host.server?.role === 'primary') return 'primary';
    return this.context.ownTerm === undefined ? 'standby' : 'elected';
  }

  private judge(server: PgServer): void {
    const { catalogs, library, checkDueMs, survey } = this;
    const { nowMs } = server.world.agenda;
    if (nowMs >= survey.atMs + SURVEY_EVERY_MS || (nowMs >= checkDueMs && survey.atMs < checkDueMs))
      this.survey = { isAffected: catalogs.hasTextIndex, atMs: nowMs };
    const used = [{ provider: 'c', recorded: catalogs.recorded, actual: library } as const];
    const found = { major: 15, libraries: { c: library }, used, isComplete: true, isAffected: this.survey.isAffected };
    this.memory = judgeCollations(this.memory, found, this.context, server === this.serving ? 'serving' : server.role);
    if (server.role !== 'primary') return;
    if (this.memory.needsReindex) this.wasClosed = true;
    else this.serving = server;
    if (this.memory.hasNewLibrary !== true || this.rebuilding === server) return;
    this.rebuilding = server;
    server.process.after(REBUILD_MS, () => (catalogs.recorded = library));
  }
}
