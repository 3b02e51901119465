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
    .description('Explain the last leader change; the topic last-failover shows the duration of each step')
    .addOption(new Option('-f, --format <format>', 'output format').choices(['pretty', 'json']).default('pretty'))
    .option('--candidates', 'rank the failover candidates and show why any member is not eligible')
    .option('--json', 'same as --format json')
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
