// Lists the names that scripts and clients depend on, one line for each.
import type { Command } from 'commander';
import { ctlProgram } from '../../../src/cli/program.ts';
import { DYNAMIC_CATALOG, LOCAL_CATALOG } from '../../../src/config/settings/catalog.ts';
import { TASK_ROUTES } from '../../../src/features/host/routes.ts';
import { FEATURES } from '../../../src/features/registry.ts';
import { aSession } from '../ctl/a-session.ts';

export type Surface = Readonly<Record<'commands' | 'routes' | 'settings', readonly string[]>>;

function usagesOf(command: Command, above: string, withHidden: boolean): readonly string[] {
  const name = `${above} ${command.name()}`.trim();
  const visible = command.createHelp().visibleCommands(command);
  const commands = command.commands.filter((each) => withHidden || visible.includes(each));
  const options = command.options.filter(({ hidden }) => withHidden || !hidden);
  const flags = options.flatMap(({ short, long, required, argChoices }) =>
    [short, long]
      .filter((flag) => flag !== undefined)
      .flatMap((flag) => (argChoices ?? [required ? 'VALUE' : '']).map((value) => `${name} ${flag} ${value}`.trim())),
  );
  const positions = command.registeredArguments.map((_, index) => `${name} ARGUMENT${index + 1}`);
  return [name, ...positions, ...flags, ...commands.flatMap((each) => usagesOf(each, name, withHidden))];
}

/** Hidden commands and options are not promised, so a release is recorded without them. */
export async function observeSurface({ withHidden = false } = {}): Promise<Surface> {
  const session = aSession({});
  const parts = {
    terminal: session.terminal,
    ownVersion: () => '',
    open: () => Promise.resolve(session),
    done: () => undefined,
  };
  const features = await Promise.all(Object.values(FEATURES).map((load) => load()));
  return {
    commands: usagesOf(ctlProgram(parts), '', withHidden),
    routes: features.flatMap(({ name, routes }) =>
      [...routes, ...TASK_ROUTES].map(({ method, path }) => `${method} /kornak/${name}${path}`),
    ),
    settings: [
      ...LOCAL_CATALOG.map(({ name }) => `local ${name}`),
      ...DYNAMIC_CATALOG.map(({ name }) => `dynamic ${name}`),
    ],
  };
}
