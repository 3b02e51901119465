import { Option } from 'commander';
import { type CommandDefinition, withSession } from '../../command-definition.ts';

interface ExplainFlags {
  readonly format: string;
  readonly json?: boolean;
  readonly candidates?: boolean;
}

export const explainCommand: CommandDefinition = (program, parts) => {
  program
    .command('explain [topic] [cluster]')
    .description('Tell why the last role change happened; topic last-failover: the time of each of its links')
    .addOption(new Option('-f, --format <format>', 'how to print').choices(['pretty', 'json']).default('pretty'))
    .option('--candidates', 'tell instead who would lead, in which order, and why (not)')
    .option('--json', 'as one JSON object: --format json')
    .action(
      withSession(
        program,
        parts,
        async (session, topic: string | undefined, cluster: string | undefined, flags: ExplainFlags) => {
          const isJson = flags.json === true || flags.format === 'json';
          if (flags.candidates === true) {
            const { explainCandidates } = await import('./explain-candidates.ts');
            return explainCandidates({ cluster: cluster ?? topic, isJson }, session);
          }
          const { explain } = await import('./explain.ts');
          const isChain = topic === 'last-failover';
          return explain({ cluster: isChain ? cluster : (cluster ?? topic), isJson, isChain }, session);
        },
      ),
    );
};
