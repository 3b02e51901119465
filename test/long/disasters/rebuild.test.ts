// One cluster loses its secrets, then a repository, and then all its machines. The tests build on each other.
import { afterAll, beforeAll, describe } from 'vitest';
import { SHARED } from '../../../lab/machines/machine.ts';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { type Client, clusterFile, type Installation, SetupLab } from '../../support/setup-lab.ts';
import { installShop, SHOP } from './application.ts';
import { lostEverythingCases } from './lost-everything.ts';
import { lostRepositoryCases } from './lost-repository.ts';
import { lostSecretsCases } from './lost-secrets.ts';

const MORE = `  retention: {full: 7}
  second: {repository: {path: ${SHARED}/offsite}, encrypt: false, schedule: {full: 'off', diff: 'off'}}
firewall: true # since the audit
alerts: {channels: [{webhook: {url: {secret: hook}}}]}
`;
const FILE = clusterFile([1, 2, 3], SHOP + MORE);

describe.skipIf(machinesMissing())('a cluster with two repositories', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  const installed = (): Installation => ({ lab, client });

  beforeAll(async () => {
    lab = await SetupLab.create(3);
    await lab.operator.run(`mkdir ${SHARED}/offsite shop.secrets; echo http://127.0.0.1:9/hook > shop.secrets/hook`);
    client = await installShop(lab, FILE);
  });
  afterAll(() => lab.remove());

  describe('loses the cluster file and the secrets', () => lostSecretsCases(installed, FILE));
  describe('loses a table, and then a repository', () => lostRepositoryCases(installed));
  describe('loses everything but a repository', () => lostEverythingCases(installed));
});
