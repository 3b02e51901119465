// Manual pages, generated from the programs' own help.
import { usage } from '../../dist/agent/arguments.js';
import { manualPageOf } from '../../dist/cli/help.js';
import { ctlProgram } from '../../dist/cli/program.js';

function escaped(text) {
  return text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll(
      /[^\n -~]/gu,
      (character) => `\\[u${character.codePointAt(0).toString(16).toUpperCase().padStart(4, '0')}]`,
    )
    .replaceAll(/^[.']/gm, '\\&$&');
}

const verbatim = (text) => `.nf\n${escaped(text.trimEnd())}\n.fi`;

function page({ name, summary, version, date }, sections) {
  const body = Object.entries(sections).map(([title, text]) => `.SH "${title}"\n${text}`);
  return [
    `.TH ${name.toUpperCase()} 1 "${date}" "Kornak ${version}"`,
    `.SH NAME\n${name} \\- ${summary}`,
    ...body,
    '',
  ].join('\n');
}

function optionsOf(command) {
  const help = command.createHelp();
  return help
    .visibleOptions(command)
    .filter(({ long }) => long !== '--help')
    .map((option) => `.TP\n.B ${escaped(help.optionTerm(option))}\n${escaped(help.optionDescription(option))}`);
}

function commandsBelow(parent) {
  const help = parent.createHelp();
  return help
    .visibleCommands(parent)
    .filter((command) => parent.commands.includes(command))
    .flatMap((command) => {
      if (command.commands.length > 0) return commandsBelow(command);
      return [
        `.SS ${escaped(help.commandUsage(command))}`,
        escaped(help.commandDescription(command)),
        `.PP\n${verbatim(`Manual: ${manualPageOf(command)}`)}`,
        ...optionsOf(command),
      ];
    });
}

export function manPages(release) {
  const ctl = ctlProgram({});
  const manual = 'The manual is in /usr/share/doc/kornak/docs.';
  return {
    kornak: page(
      { ...release, name: 'kornak', summary: 'automatic high availability for PostgreSQL' },
      {
        DESCRIPTION: verbatim(usage),
        FILES: [
          '.TP\n/etc/kornak/kornak.yml\nThe configuration that kornak.service uses.',
          '.TP\n/etc/kornak/router.yml\nThe configuration that kornak\\-router.service uses.',
          '.TP\n/etc/kornak/gate.env\nThe options that kornak\\-gate.service uses.',
        ].join('\n'),
        'SEE ALSO': `.BR kornakctl (1).\n${manual}`,
      },
    ),
    kornakctl: page(
      { ...release, name: 'kornakctl', summary: 'inspect and manage a Kornak cluster' },
      {
        SYNOPSIS: escaped(ctl.createHelp().commandUsage(ctl)),
        DESCRIPTION: escaped(ctl.description()),
        OPTIONS: optionsOf(ctl).join('\n'),
        COMMANDS: commandsBelow(ctl).join('\n'),
        'SEE ALSO': `.BR kornak (1).\n${manual}`,
      },
    ),
  };
}
