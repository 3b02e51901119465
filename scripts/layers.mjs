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
  store: { contents: 'The etcd client', imports: [...BASE] },
  postgres: {
    contents: 'The PostgreSQL adapter: observation, configuration files and jobs',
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
