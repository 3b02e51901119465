// What may import what. `npm run generate` derives the lint rules, the project references and the manual's table from this file.
const BASE = ['errors', 'core', 'ports'];
const ADAPTERS = [...BASE, 'system', 'store', 'postgres', 'config', 'api', 'client'];
/** Time, randomness and I/O are inputs. */
const PURE = { packages: 'none', isPure: true };

/** The folders of src. `isModelOnly`: it may use the model in core, but not the code that decides. */
export const LAYERS = {
  errors: { contents: 'The error catalog', imports: [], packages: 'none' },
  core: {
    contents: 'The model, the rules, the etcd key layout and the dynamic settings',
    imports: ['errors'],
    ...PURE,
  },
  ports: {
    contents: 'Interfaces to etcd, PostgreSQL, the guard, other members, the clock and the log',
    imports: ['errors', 'core'],
    ...PURE,
    isModelOnly: true,
  },
  runtime: { contents: 'The HA loop, step execution and lease renewal', imports: [...BASE], ...PURE },
  system: { contents: 'Helpers for files, processes and the operating system', imports: [...BASE] },
  store: { contents: 'The etcd client', imports: [...BASE, 'system'] },
  postgres: {
    contents: 'The PostgreSQL adapter: access to the server, observation and jobs',
    imports: [...BASE, 'system'],
  },
  config: { contents: "Reading and validating a member's file", imports: [...BASE, 'system'], isModelOnly: true },
  api: { contents: 'The REST server and client, metrics and OpenAPI', imports: [...BASE, 'system'], isModelOnly: true },
  client: {
    contents: 'Access to a cluster from outside the HA loop, the operations and their record',
    imports: [...BASE, 'system', 'store', 'config', 'api'],
    isModelOnly: true,
  },
  guard: { contents: 'The guard', imports: [], packages: 'node' },
  agent: { contents: 'Startup, logging, and the wiring of all the above', imports: [...ADAPTERS, 'runtime', 'guard'] },
  ctl: {
    contents: 'The cluster commands of `kornakctl`, and what all commands share',
    imports: ['errors', 'core', 'system', 'store', 'config', 'api', 'client'],
    isModelOnly: true,
  },
  features: {
    contents: 'The feature host, and one folder for each feature with its commands',
    imports: [...ADAPTERS, 'ctl'],
    isModelOnly: true,
  },
  setup: { contents: 'The installer', imports: [...ADAPTERS, 'ctl', 'features'], isModelOnly: true },
  cli: {
    contents: 'The entry point of `kornakctl`, its help and its common options',
    imports: ['errors', 'core', 'system', 'config', 'client', 'ctl', 'features', 'setup'],
    isModelOnly: true,
  },
  router: {
    contents: 'The entry points of `kornak router` and `kornak gate`',
    imports: [...ADAPTERS, 'features', 'agent'],
    isModelOnly: true,
  },
  local: {
    contents: 'Runs members, etcd and proxies on this machine, for the demo and the lab',
    imports: ['errors', 'core', 'system'],
  },
  demo: {
    contents: '`kornak demo`',
    imports: ['errors', 'core', 'system', 'client', 'ctl', 'features', 'local'],
    isModelOnly: true,
  },
};

export const SIMULATION = { imports: [...BASE, 'runtime'], ...PURE };

/** The folders of src/core. Each may import only those in earlier rows, so no two import each other. */
export const CORE_LEVELS = [
  // What the settings are built on: records, names and PostgreSQL's versions.
  ['basics'],
  ['settings'],
  ['model'],
  ['election', 'layout', 'recovery', 'sync'],
  ['topology'],
  ['cluster-switch', 'config-change', 'explain', 'operations', 'slots', 'stop'],
  ['decide'],
];

/**
 * The folders of src/core/decide. Only decide.ts may import all of them. A file of rules imports no other file in `rules`, and only
 * rules/priority.ts imports it.
 */
export const DECIDE_FLOORS = {
  context: { contents: 'What a rule is given, what it returns, and the time limits', imports: [] },
  questions: {
    contents: 'Shared questions, such as whether a member streams or could lead. They are functions of the context',
    imports: ['context'],
  },
  memory: { contents: 'Updates the memory before any rule is asked', imports: ['context', 'questions'] },
  actions: {
    contents: 'Steps and rulings that several rules use, such as releasing the leader lock',
    imports: ['context', 'questions'],
  },
  tasks: {
    contents: 'Routine work on slots, /sync and the records in etcd, which rules combine into one plan',
    imports: ['context', 'questions', 'actions'],
  },
  rules: {
    contents: 'The rules by topic, and their order in `priority.ts`',
    imports: ['context', 'questions', 'actions', 'tasks'],
  },
  plan: {
    contents: 'Adds what every plan has, whichever rule decided, such as the member key and the heartbeat',
    imports: ['context', 'questions'],
  },
};

/** The folders of src/core/decide/questions, in the same way as those of src/core. */
export const QUESTION_LEVELS = [
  ['server'],
  ['members'],
  ['election'],
  ['switchover', 'wal'],
  ['replica'],
  ['leader', 'slots'],
  ['lease'],
  ['member-key'],
];

/**
 * The folders of src/postgres: access to the server, observing it, and jobs that change it. Each may import only those before it.
 * Only the files directly in src/postgres may import all of them.
 */
export const POSTGRES_FOLDERS = {
  disk: 'The disk probe, a separate program. Released agents start it at this path, so it must not move',
  'access/processes': "Finding, inspecting and signaling the server's processes",
  'access/formats': 'Decoding `pg_control`, WAL segments and timeline history files',
  'access/base': "The adapter's options and errors",
  'access/sql': 'Connections and logins',
  'access/logs': "Reading the server's log",
  'access/data': 'The data directory and its markers',
  'access/programs': "PostgreSQL's installed programs, and the postmaster",
  'access/wal': 'The extent of the WAL, timelines, and notes about the archive',
  'access/conf': 'The configuration files',
  'observe/status': 'Role, positions, replication, and the progress of long work',
  'observe/storage': 'Whether the disks respond and have free space',
  'observe/health': 'Whether the server works, and why it crashed or does not stream',
  'observe/fitness': 'Whether this member could serve as the primary',
  'jobs/context': 'What jobs share: their context, logins, hooks and copy programs',
  'jobs/archiving': 'Archiving the WAL that a stopped server has left',
  'jobs/directories': 'Making room for new data, and keeping the data that it replaces',
  'jobs/server': 'Start, stop, reload, follow, promote and fence',
  'jobs/bootstrap': 'Creating a new cluster, or cloning a replica',
  'jobs/collations': 'Rebuilding indexes after a collation change',
  'jobs/rewind': 'Recording a divergence, and `pg_rewind`',
  'jobs/slots': 'Replication slots',
  'jobs/trial': 'Trying settings on a scratch server',
  'jobs/run': 'Running a job or a short step within its time limit',
};

/** The folders of src/features. Each may import only those in earlier rows, so no two import each other. */
export const FEATURE_LEVELS = [
  ['host', 'repository', 'copies'],
  ['routing'],
  ['admin'],
  ['checksums', 'disk', 'import', 'probe'],
  ['cache', 'restore'],
  ['backup'],
  ['health'],
  ['history', 'tables'],
  ['alerts', 'consul', 'dump', 'locks', 'migrate', 'monitor', 'upgrade'],
  ['dashboard'],
];

/** The folders of src/setup, in the same way. Only the files directly in src/setup may import all of them. */
export const SETUP_LEVELS = [
  ['cluster-file'],
  ['remote'],
  ['render'],
  ['observe'],
  ['credentials'],
  ['installed'],
  ['plan'],
  ['apply'],
  ['adopt', 'recover'],
  ['reconcile'],
  ['rebuild', 'update'],
  ['drill', 'window'],
  ['host'],
];
