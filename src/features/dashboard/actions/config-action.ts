import { editConfig } from '../../../ctl/commands/edit-config/edit-config.ts';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { Refusal } from '../../../system/refusal.ts';
import { shellQuote } from '../../../system/shell-quote.ts';
import { failureOf } from '../failure.ts';
import type { ConfigDocument } from '../protocol.ts';
import { type ActionDefinition, type ActionSession, succeed } from './definition.ts';

const WARNING = 'Warning: ';
const STEPS = [
  'Write the configuration to etcd.',
  'Every member applies it. Parameters that need a restart stay pending until you restart.',
];

export function configAction(cluster: string, { yaml, revision }: ConfigDocument): ActionDefinition {
  const edit = (session: ActionSession, isDryRun: boolean): Promise<number> => {
    session.terminal.input = yaml;
    // The text replaces the whole document, so it must not be applied to a version that the user has not seen.
    const read: ActionSession['dcs']['read'] = async (name) => {
      const reading = await session.dcs.read(name);
      if (reading.view.config.revision !== revision) throw new Refusal(DASHBOARD_ERRORS.configChanged());
      return reading;
    };
    const files = { pairs: [], replaceFile: undefined, applyFile: undefined };
    return editConfig(
      { cluster, isQuiet: false, isForced: true, isDryRun, ...files },
      { ...session, dcs: { ...session.dcs, read } },
    );
  };
  return {
    title: 'Change the configuration',
    command: `kornakctl edit-config ${shellQuote(cluster)}`,
    resource: 'configuration',
    async plan(_, session) {
      const refusal = await edit(session, true).then(
        () => undefined,
        (error: unknown) => {
          if (error instanceof KornakError) return failureOf(error);
          throw error;
        },
      );
      const { diff, lines } = session.terminal;
      return {
        steps: diff.length === 0 || refusal !== undefined ? [] : STEPS,
        diff,
        warnings: lines.filter((line) => line.startsWith(WARNING)).map((line) => line.slice(WARNING.length)),
        validation: lines.filter((line) => line.startsWith('Validat') || line.startsWith(' ')),
        refusal,
      };
    },
    run: (session) => succeed(edit(session, false), session),
  };
}
