// Long operations, which often explain the other findings.
import { isUnfinished, operationText, phaseText } from '../../../../core/operations/record.ts';
import { type Check, ctl, sentence } from './check.ts';

export const operationsInProgress: Check = ({ cluster, operations = [] }) =>
  operations.filter(isUnfinished).map((record) => {
    const { id, state, problem, recovery = '' } = record;
    const evidence = [phaseText(record), problem?.message ?? ''].filter((text) => text !== '');
    return state === 'running'
      ? {
          id: 'operation-running',
          severity: 'notice',
          member: null,
          summary: `${operationText(record)} is in progress`,
          evidence,
          fix: 'Let it finish before you act on findings that it may have caused.',
          commands: [ctl('operations', 'follow', id, '--cluster', cluster)],
        }
      : {
          id: 'operation-unfinished',
          severity: 'warning',
          member: null,
          summary: `${operationText(record)} has stopped halfway, and blocks other operations`,
          evidence,
          fix: sentence(recovery),
          commands: [ctl('operations', 'show', id, '--cluster', cluster)],
        };
  });
