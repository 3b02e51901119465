import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { ActionButton, obstacleOf } from '../actions/dialog.tsx';
import { useFetched } from '../api.ts';
import { Card, Empty, Search, Segments, Table, WhenLoaded } from '../components/layout.tsx';
import { useMemberChoice } from '../components/member-choice.tsx';
import { Notice } from '../components/status.tsx';
import type { PageProps } from '../live.ts';
import type { ConfigDocument, EffectiveSetting, MemberRow } from '../protocol.ts';

const PENDING_COLUMNS = [
  { title: 'Member' },
  { title: 'Parameter' },
  { title: 'Running with' },
  { title: 'After the restart' },
];
const SETTING_COLUMNS = [
  { title: 'Setting', class: 'mono setting' },
  { title: 'Value', class: 'mono' },
  { title: 'Source' },
];
const SCOPES = [
  ['set', 'Changed'],
  ['all', 'All'],
] as const;

/** An unfinished edit survives a visit to another page, but not the end of the session. */
let keptDraft: ConfigDocument | undefined;

export function ConfigurationPage(props: PageProps) {
  return (
    <>
      <PendingRestarts members={props.overview.members.filter(({ pendingRestart }) => pendingRestart)} />
      <div class="columns uneven">
        <Editor {...props} />
        <Effective {...props} />
      </div>
    </>
  );
}

function PendingRestarts({ members }: { readonly members: readonly MemberRow[] }) {
  if (members.length === 0) return null;
  const rows = members.flatMap(({ name, pendingRestart = [] }): ComponentChildren[][] =>
    pendingRestart.length === 0
      ? [[name, null, null, null]]
      : pendingRestart.map((it) => [name, <code>{it.name}</code>, it.from, <b>{it.to}</b>]),
  );
  const button = (
    <ActionButton
      action={{ kind: 'restart', isPendingOnly: true }}
      title="Restart the members with a pending restart"
      verb="Restart"
    >
      Rolling restart…
    </ActionButton>
  );
  return (
    <Card title="Pending restarts" aside={button}>
      <Table label="Pending restarts" columns={PENDING_COLUMNS} rows={rows} />
    </Card>
  );
}

function Editor(props: PageProps) {
  const stored = useFetched<ConfigDocument>('config', `${props.overview.configRevision} ${props.live.sampled}`);
  // An action may clear the draft after this page was left and opened again, so the state only causes a render.
  const [, setDraft] = useState(keptDraft);
  const draft = keptDraft;
  const edit = (next: ConfigDocument | undefined): void => setDraft((keptDraft = next));
  const obstacle = obstacleOf(props);
  return (
    <Card title="Cluster configuration" aside="Stored in etcd">
      <WhenLoaded data={stored}>
        {(current) => {
          const shown = draft ?? current;
          return (
            <div class="stack">
              {shown.revision !== current.revision && (
                <Notice level="warning" title="Someone has changed the configuration since you began to edit it." />
              )}
              <textarea
                aria-label="Cluster configuration in YAML"
                spellcheck={false}
                autocapitalize="none"
                wrap="off"
                rows={Math.min(28, Math.max(12, shown.yaml.split('\n').length + 1))}
                readOnly={props.session.role !== 'operator'}
                value={shown.yaml}
                onInput={({ currentTarget: { value } }) =>
                  edit(value === current.yaml ? undefined : { ...shown, yaml: value })
                }
              />
              <div class="buttons">
                <ActionButton
                  action={{ kind: 'edit-config', ...shown }}
                  title="Change the configuration"
                  verb="Apply"
                  isPrimary
                  isDisabled={draft === undefined}
                  onSuccess={() => edit(keptDraft === draft ? undefined : keptDraft)}
                >
                  Review changes…
                </ActionButton>
                <button type="button" class="button" disabled={draft === undefined} onClick={() => edit(undefined)}>
                  Discard
                </button>
              </div>
              <p class="muted">{obstacle ?? 'Secrets appear as *** and keep their values.'}</p>
            </div>
          );
        }}
      </WhenLoaded>
    </Card>
  );
}

function Effective({ overview, live }: PageProps) {
  const [member, memberSelect] = useMemberChoice(overview);
  const [scope, setScope] = useState<'set' | 'all'>('set');
  const [search, setSearch] = useState('');
  const version = `${overview.configRevision} ${live.sampled}`;
  const settings = useFetched<readonly EffectiveSetting[]>(`settings?member=${encodeURIComponent(member)}`, version);
  const isShown = ({ key, source }: EffectiveSetting): boolean =>
    search === '' ? scope === 'all' || source !== 'default' : key.toLowerCase().includes(search.toLowerCase());
  return (
    <Card title="Effective values" aside={memberSelect}>
      <div class="buttons toolbar">
        <Segments label="Which settings" value={scope} options={SCOPES} onChange={setScope} />
        <Search label="Search all settings" value={search} onChange={setSearch} />
      </div>
      <WhenLoaded data={settings}>
        {(all) =>
          all.some(isShown) ? (
            <Table label="Effective values" columns={SETTING_COLUMNS} rows={all.filter(isShown).map(settingCells)} />
          ) : (
            <Empty title="No matching settings" />
          )
        }
      </WhenLoaded>
    </Card>
  );
}

/** A name may wrap after a dot. A file is shown without its directory, which is in the tooltip. */
function settingCells({ key, value, source }: EffectiveSetting) {
  const place = source.replace(/^\/config(?=,|$)/, 'etcd').replace(/^.*\/(.+) line (\d+) column \d+$/, '$1:$2');
  return [
    key.split(/(?<=\.)/).flatMap((part) => [part, <wbr />]),
    value,
    <span class="muted" title={source}>
      {place}
    </span>,
  ];
}
