import { describe, expect, it } from 'vitest';
import { parseServiceStates } from '../../../src/setup/remote/services.ts';
import { UNITS } from '../../../src/setup/render/layout.ts';
import { planFor, running, specOf, titlesOf, withFacts } from './fixtures.ts';

const WITH = specOf([1]);
const WITHOUT = specOf([1], 'proxy: {gate: false}');

function withGateUnit(state: string, after = WITH) {
  const observation = running(WITHOUT, after);
  const services = [
    ...(observation.hosts[0]?.facts.services ?? []),
    ...parseServiceStates(`Id=${UNITS.gate}\n${state}`),
  ];
  return withFacts(observation, 'n1', { services: new Map(services) });
}

describe('the gate in a plan', () => {
  it('is added to a running host without a restart, after HAProxy has its socket', () => {
    expect(titlesOf(planFor(WITH, withGateUnit('UnitFileState=disabled')), /install|service/)).toEqual([
      'n1: reload kornak-haproxy.service',
      'n1: reload kornak-router.service',
      'n1: enable and start kornak-gate.service',
    ]);
  });

  it('is stopped first when it is turned off', () => {
    expect(titlesOf(planFor(WITHOUT, running(WITH, WITHOUT)))[0]).toBe('n1: stop and disable kornak-gate.service');
  });

  it('is left alone if somebody else has configured it', () => {
    expect(titlesOf(planFor(WITHOUT, withGateUnit('ActiveState=active\nUnitFileState=enabled', WITHOUT)))).toEqual([]);
  });
});
