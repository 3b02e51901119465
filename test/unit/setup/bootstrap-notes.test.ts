import { expect, test } from 'vitest';
import { mergePatch } from '../../../src/core/settings/merge-patch.ts';
import { sha256 } from '../../../src/setup/observe/host-facts.ts';
import { planLines } from '../../../src/setup/plan/plan-text.ts';
import { PATHS } from '../../../src/setup/render/layout.ts';
import { bareHosts, planFor, running, specOf, withFacts } from './fixtures.ts';

const SPEC = specOf([1, 2, 3]);
const notesOf = (plan) => plan.notes.filter((note) => note.includes('no effect'));

/** An earlier release wrote the members' files, with another default. */
function installedEarlier(parameters) {
  const seen = running(SPEC).hosts.reduce((all, { name, facts }) => {
    const file = facts.files.get(PATHS.member);
    const content = file.content.replace('log_temp_files: 10MB', 'log_temp_files: 1MB');
    const files = new Map(facts.files).set(PATHS.member, { ...file, content, sha256: sha256(content) });
    return withFacts(all, name, { files });
  }, running(SPEC));
  const { value: config } = mergePatch(seen.cluster.config, { postgresql: { parameters } });
  return { ...seen, cluster: { ...seen.cluster, config } };
}

test('a plan that shows a new default says once that the running cluster does not get it', () => {
  const plan = planFor(SPEC, installedEarlier({ log_temp_files: '1MB' }));
  expect(planLines(plan, false).join('\n')).toMatch(/\+ +log_temp_files: 10MB/);
  expect(notesOf(plan)).toEqual([expect.stringMatching(/: log_temp_files\. /)]);
});

test('there is no note if the cluster has the value already, gets it from the plan, or is new', () => {
  const stated = specOf([1, 2, 3], 'postgresql: {parameters: {work_mem: 77MB}}');
  expect(notesOf(planFor(SPEC, installedEarlier({})))).toEqual([]);
  expect(notesOf(planFor(stated, running(SPEC, stated)))).toEqual([]);
  expect(notesOf(planFor(SPEC, running(stated, SPEC)))).toEqual([]);
  expect(notesOf(planFor(SPEC, bareHosts(SPEC)))).toEqual([]);
});

test('another workload changes only the tuning of a new cluster', () => {
  const analytics = specOf([1, 2, 3], 'postgresql: {workload: analytics}');
  expect(notesOf(planFor(analytics, running(SPEC, analytics)))).toEqual([expect.stringContaining('work_mem')]);
});

test('a list that the plan merges with the running one gets no note', () => {
  const stated = specOf([1, 2, 3], 'databases: {app: {owner: app, extensions: [pg_cron]}}');
  const seen = running(SPEC, stated);
  const edited = { postgresql: { parameters: { shared_preload_libraries: 'pg_stat_statements,auto_explain' } } };
  const { value: config } = mergePatch(seen.cluster.config, edited);
  const plan = planFor(stated, { ...seen, cluster: { ...seen.cluster, config } });
  expect(planLines(plan, false).join('\n')).toMatch(/auto_explain,pg_cron/);
  expect(notesOf(plan)).toEqual([]);
});
