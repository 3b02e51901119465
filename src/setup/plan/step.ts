// A plan is data. `plan` prints it, and `apply` prints and executes it.
import type { JsonRecord } from '../../core/basics/json-record.ts';
import type { AdoptAction } from './adopt-steps.ts';
import type { Host, UserSpec } from '../cluster-file/cluster-spec.ts';
import type { ExistingFile } from '../observe/facts.ts';
import type { RecoverAction, SetAsideAction } from './recover-steps.ts';
import type { RebuildAction } from './rebuild-steps.ts';
import type { Unit } from '../render/layout.ts';
import type { ManagedFile } from '../render/managed-file.ts';
import type { UpdateAction } from './update-steps.ts';
import type { RoleChange } from './role-options.ts';
import type { SecretAction } from './secret-steps.ts';

export interface FileChange {
  readonly path: string;
  readonly before: ExistingFile | undefined;
  /** Undefined deletes the file. */
  readonly after: ManagedFile | undefined;
}

export type Action = CommonAction | RebuildAction | UpdateAction | AdoptAction | SetAsideAction | SecretAction;

export type CommonAction =
  | RecoverAction
  | { readonly kind: 'install'; readonly packages: readonly string[]; readonly packageFile: string | undefined }
  | { readonly kind: 'disableStock'; readonly unit: string }
  | { readonly kind: 'moveStockCluster'; readonly path: string }
  | { readonly kind: 'maskStock'; readonly units: readonly string[] }
  /** The user and the group postgres. Without `gid`, the group gets any free number. */
  | { readonly kind: 'createAccount'; readonly uid: number; readonly gid: number | undefined }
  /** Repeats a check that needs PostgreSQL to be installed. */
  | { readonly kind: 'checkParameters' }
  | { readonly kind: 'checkPgbouncer' }
  | { readonly kind: 'checkExtensions'; readonly files: readonly string[] }
  | { readonly kind: 'checkTablespace'; readonly path: string }
  | { readonly kind: 'watchdogDevice'; readonly device: string }
  | { readonly kind: 'dataDirectory'; readonly path: string }
  | { readonly kind: 'repositoryDirectory'; readonly path: string }
  /** Without `isRequired`, a failure only warns. `shared` is `kornak.backup` in /config. */
  | {
      readonly kind: 'checkRepository';
      readonly isSecond: boolean;
      readonly isRequired: boolean;
      readonly shared: JsonRecord;
    }
  | { readonly kind: 'checkRepositoriesAreEmpty' }
  /** `pending` lists the markers of the reloads and restarts that the changes need. */
  | { readonly kind: 'files'; readonly changes: readonly FileChange[]; readonly pending: readonly string[] }
  | { readonly kind: 'start' | 'reload' | 'restart' | 'stop'; readonly unit: Unit }
  /** Unlike `stop`, it leaves the unit enabled. */
  | { readonly kind: 'suspend'; readonly unit: Unit }
  | { readonly kind: 'waitEtcd' }
  /** Waits until the node is the leader, a streaming replica, or a running `nostream` replica. */
  | { readonly kind: 'waitMember' }
  /** With `orCreate`, starts as a member of a new etcd cluster if none answers. */
  | { readonly kind: 'joinEtcd'; readonly peers: readonly Host[]; readonly orCreate: boolean }
  /** Runs on a member that stays. */
  | { readonly kind: 'leaveEtcd'; readonly member: Host }
  | { readonly kind: 'switchover'; readonly candidates: readonly string[]; readonly isRepair?: boolean }
  /** Stops the agent and PostgreSQL, provided that another node is the primary. */
  | { readonly kind: 'leaveCluster' }
  | { readonly kind: 'continueAlone' }
  /** Stores the same permission before the settings require a standby. */
  | { readonly kind: 'permitAlone' }
  /** Runs on a node that stays. `slotsTtl` is the current member_slots_ttl. */
  | { readonly kind: 'dropSlots'; readonly names: readonly string[]; readonly slotsTtl: unknown }
  | { readonly kind: 'deleteMemberKey' | 'forgetProxy' | 'forgetMember'; readonly name: string }
  | { readonly kind: 'editConfig'; readonly before: JsonRecord; readonly patch: JsonRecord }
  | { readonly kind: 'rollingRestart'; readonly parameters: readonly string[] }
  | { readonly kind: 'majorUpgrade'; readonly from: number; readonly to: number; readonly flags: readonly string[] }
  | { readonly kind: 'createDatabase'; readonly database: string }
  /** A user that is not new keeps its password. */
  | { readonly kind: 'createUser'; readonly user: UserSpec; readonly isNew: boolean }
  | { readonly kind: 'alterUser'; readonly name: string; readonly changes: readonly RoleChange[] }
  | { readonly kind: 'createExtension'; readonly name: string; readonly database: string }
  | { readonly kind: 'schedulerAccess'; readonly database: string }
  | { readonly kind: 'poolerAccess' | 'dropOldLookup' };

export type Step = Action & { readonly host: Host };

export interface Stage {
  readonly title: string;
  /** Whether the hosts work at the same time. The steps of one host always run in order. */
  readonly isParallel: boolean;
  readonly steps: readonly Step[];
}

export interface Plan {
  readonly stages: readonly Stage[];
  /** False if the cluster will not be ready after this plan. A note says why. */
  readonly isComplete: boolean;
  /** What the user should know, or has to do. */
  readonly notes: readonly string[];
}

export function stepsOf(stages: readonly Stage[]): readonly Step[] {
  return stages.flatMap(({ steps }) => steps);
}
