/** The whole state of the console, as one immutable value. Only `reduce` changes it; the screens are functions of it. */

import type { ClusterFacts, Connection, HeardStatus } from '../../../messaging/rules/health/judge/members.js';
import type { Incident } from '../../../messaging/rules/history/incidents.js';
import type { KeyState } from '../../../messaging/rules/registers/key-register.js';
import type { StageSize } from '../../../messaging/rules/rollout/stage-sizes.js';
import type { Moment } from '../../../messaging/util/steady-time.js';
import type { WireError } from '../../../messaging/wire/errors.js';
import type { Position } from '../../../messaging/wire/position.js';
import type { SnapshotView } from '../../../messaging/wire/schemas/api.js';
import type { PastChange } from '../../../messaging/wire/schemas/changes.js';
import type { Inspection, Unanswered } from '../../../messaging/wire/schemas/inspection.js';
import type { KeyEntry } from '../../../messaging/wire/schemas/keys.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import type { OperationView } from '../../../messaging/wire/schemas/operations.js';
import type { Rejections, ReportSummary } from '../../../messaging/wire/schemas/rollout.js';
import type { RouterView } from '../../../messaging/wire/schemas/router.js';
import type { RunningConfig } from '../../../messaging/wire/schemas/running-configs.js';
import type { RolloutView } from '../../../messaging/wire/schemas/stages.js';
import type { FoundAccess } from '../../presentation/access.js';
import type { EventRow } from '../../presentation/event-row.js';
import type { Level } from '../../presentation/tones.js';
import { commandHint, defaultKeymap, type Keymap, keyFor } from '../key-bindings.js';
import type { ColorDepth, ThemeName } from '../theme.js';
import type { ContextRow, Origin } from './clusters.js';
import type { Measured } from './data/metrics.js';
import type { TextInput } from './input/text-input.js';
import { scrollMax } from './limits.js';
import type { Overlay } from './overlays.js';
import { type Poll, unread } from './poll.js';
import type { ManagedProcess } from './processes.js';

/** The last status of a controller, and when this console received it. Ages use only the console's clock. */
export interface NodeRecord extends HeardStatus {
  /** Metrics of the controller, with the counters for the next rates. */
  readonly measured: Measured;
}

/** What the controllers have reported, and how recently. */
export type Facts = Pick<State, keyof ClusterFacts | 'processes'> & Partial<Pick<State, 'origin'>>;

export interface RouterData extends Poll {
  readonly views: readonly RouterView[];
  /** The pages received so far in the current poll. */
  readonly pages: readonly RouterView[];
}

/** The entities of the routers, which hold their names and tags. */
export interface RouterEntities extends Poll {
  /** Whether a router's entity may have changed since the last read began. */
  readonly isOutdated: boolean;
  readonly entities: readonly Entity[];
  /** The current poll and its pages so far. `number` distinguishes its answers from those for the model screen. */
  readonly reading: { readonly number: number; readonly pages: readonly Entity[] } | null;
}

export interface RolloutData extends Poll {
  /** The change that is followed; null to follow the newest change. */
  readonly of: Position | null;
  readonly value: ReportSummary | null;
  /** The staged rollout that the screen shows, or that has ended while it was shown. */
  readonly staged?: RolloutView | undefined;
  /** The id of the rollout that the operator has chosen or started. */
  readonly chosen?: string | undefined;
}

/** The stages and the bake time from the environment or the config file. */
export interface StageDefaults {
  readonly sizes?: readonly StageSize[] | null | undefined;
  readonly bakeMs?: number | undefined;
}

export interface RejectionData extends Poll {
  readonly entities: Rejections['entities'];
}

/** The changes that one router runs, or the routers of one config. */
export interface RunningData extends Poll {
  readonly of: { readonly router?: string | undefined; readonly config?: string | undefined };
  readonly rows: readonly RunningConfig[];
}

/** The answer of the agent whose screen is open. */
export interface SiteData extends Poll {
  readonly router?: string | undefined;
  /** The fingerprint of the router's report at the time of the request. */
  readonly trouble?: string;
  readonly inspection?: Inspection | undefined;
  readonly unanswered?: Unanswered | undefined;
  /** The timestamp of the answer. */
  readonly at: number;
}

export const unaskedSite: SiteData = { ...unread, at: 0 };

export interface EventData {
  /** The most recent events, newest first. Their number is limited. */
  readonly rows: readonly EventRow[];
  readonly heard: number;
  readonly duplicates: number;
  /** The rows shown while paused. */
  readonly paused: readonly EventRow[] | null;
}

/** An incident as a row of the history. */
export interface IncidentRow extends Omit<EventRow, 'event'> {
  readonly incident: Incident;
}
export type HistoryRow = EventRow | IncidentRow;

export interface HistoryData extends Poll {
  /** The events that incidents consist of, newest first. Their number is limited. */
  readonly rare: readonly EventRow[];
  /** Model changes, and router connects and disconnects. */
  readonly frequent: readonly EventRow[];
  /** Time of the oldest event that the controllers keep. */
  readonly keptSince: number | null;
  /** The time from which the history is complete, that is, from which no event was omitted or dropped. */
  readonly completeSince: number;
  /** Whether one of the requests of the last poll failed. */
  readonly isPartial: boolean;
}

/** The polling state for the metrics that controllers recorded before the console received their first status. */
export interface PastMetrics extends Poll {
  /** Controllers that are not asked again, because they have answered or have rejected the request permanently. */
  readonly settled: readonly string[];
}

export interface OperationData extends Poll {
  readonly byId: ReadonlyMap<string, { readonly operation: OperationView; readonly heardAt: number }>;
}

export interface ModelData extends Poll {
  /** The member whose copy was read because there was no leader. */
  readonly staleFrom?: string | undefined;
  readonly kind: string;
  /** The part of the filter that the controllers apply. */
  readonly filter: string;
  /** The selectors of the filter, which the console applies while it reads. */
  readonly selectors: readonly string[];
  readonly entities: readonly Entity[];
  readonly position: Position | null;
  /** The current poll and its pages so far. `number` distinguishes its answers from late answers to an earlier poll. */
  readonly reading: { readonly number: number; readonly pages: readonly Entity[]; readonly read: number } | null;
  /** The controllers hold more entities than the console loads. */
  readonly more: boolean;
}

/** The entity that is shown in detail. */
export interface EntityData extends Poll {
  /** The member whose copy was read because there was no leader. */
  readonly staleFrom?: string | undefined;
  readonly found: { readonly entity: Entity; readonly position: Position } | null;
}

export const unreadEntity: EntityData = { ...unread, found: null };

/** The entity whose changes are listed; null: all changes. */
export type ChangesOf = Pick<Entity, 'kind' | 'id' | 'name'> | null;

export interface ChangeList extends Poll {
  readonly of: ChangesOf;
  readonly rows: readonly PastChange[];
  /** Changes up to this position are not kept. */
  readonly forgotten: Position | null;
  /** There are older changes than the last one in the list. */
  readonly more: boolean;
  /** The cursor of the older changes; null if there are none, or if the list has no room for them. */
  readonly next: number | null;
  /** The cursor of the awaited page, and the newest changes that were read but do not reach the rows yet. */
  readonly reading: { readonly before: number; readonly newest: readonly PastChange[] } | null;
  /** Position of the model that the list shows. */
  readonly position: Position | null;
}

export const unreadChanges: ChangeList = {
  ...unread,
  of: null,
  rows: [],
  forgotten: null,
  more: false,
  next: null,
  reading: null,
  position: null,
};

/** The snapshots of each controller. Errors are recorded per controller. */
export interface SnapshotData extends Poll {
  /** Number of snapshots that this console has asked for, and that are not written yet. */
  readonly writing?: number | undefined;
  /** Whether the files may have changed since the last poll began. */
  readonly isOutdated?: boolean;
  readonly byNode: ReadonlyMap<string, { readonly views: readonly SnapshotView[]; readonly error: WireError | null }>;
}

export interface LogRow {
  readonly id: string;
  readonly at: number;
  /** Empty for the console's own marks of a restart or a gap. */
  readonly level: string;
  readonly text: string;
}

/** The log that was followed last. */
export interface LogData extends Poll {
  readonly node: string;
  readonly level: string;
  /** The newest line that was received. */
  readonly after: { readonly run: number; readonly sequence: number } | undefined;
  /** Newest first. */
  readonly rows: readonly LogRow[];
}

export const unreadLog: LogData = { ...unread, node: '', level: '', after: undefined, rows: [] };

export interface RegisterRow extends KeyEntry {
  readonly id: string;
  readonly state: KeyState;
}

export interface RegisterData extends Poll {
  readonly rows: readonly RegisterRow[];
  /** The pages received so far in the current poll. */
  readonly pages: readonly RegisterRow[];
  /** The register has more entries than the console loads. */
  readonly more: boolean;
}

export const listNames = [
  'overview.members',
  'overview.routers',
  'overview.events',
  'members',
  'routers',
  'model',
  'changes',
  'events',
  'operations',
  'backups',
  'snapshots',
  'contexts',
  'history',
  'incidents',
  'rollout',
  'log',
  'hosts',
  'register',
] as const;
export type ListName = (typeof listNames)[number];

/** The operator's position in a list. The cursor follows a row by id when the row moves. */
export interface ListView {
  readonly index: number;
  /** The id of the row under the cursor. If it is null, the cursor stays on whichever row is first. */
  readonly id: string | null;
  readonly top: number;
  readonly filter: string;
  /** Ids of the marked rows. */
  readonly marks: readonly string[];
  readonly sort: { readonly column: string; readonly descending: boolean } | null;
}

export type Place =
  | { readonly screen: 'overview' }
  | { readonly screen: 'members' }
  | { readonly screen: 'member'; readonly node: string }
  | { readonly screen: 'log'; readonly node: string }
  | { readonly screen: 'log-line'; readonly row: LogRow }
  | { readonly screen: 'hosts' }
  | { readonly screen: 'register' }
  | { readonly screen: 'register-entry'; readonly row: RegisterRow }
  | { readonly screen: 'routers' }
  | { readonly screen: 'router'; readonly router: string }
  | { readonly screen: 'model' }
  | { readonly screen: 'entity'; readonly kind: string; readonly id: string }
  /** Past changes of the model, or of one entity. */
  | { readonly screen: 'changes'; readonly of: ChangesOf }
  | { readonly screen: 'past-change'; readonly change: PastChange }
  /** The progress of a change across all routers. If `of` is null, the newest change is shown. */
  | { readonly screen: 'rollout'; readonly of: Position | null }
  | { readonly screen: 'events' }
  | { readonly screen: 'event'; readonly key: string; readonly row: EventRow }
  | { readonly screen: 'operations' }
  | { readonly screen: 'operation'; readonly id: string }
  | { readonly screen: 'attention' }
  /** Instructions for setting up a controller that is added to the cluster, or that replaces a member. */
  | { readonly screen: 'new-controller'; readonly replaces: string | null }
  | { readonly screen: 'metrics' }
  | { readonly screen: 'backups' }
  | { readonly screen: 'snapshot'; readonly id: string }
  | { readonly screen: 'contexts' }
  | { readonly screen: 'history' }
  | { readonly screen: 'incidents' }
  | { readonly screen: 'moment'; readonly row: HistoryRow };
export type ScreenName = Place['screen'];

/** A search in a text screen. */
export interface TextSearch {
  readonly text: string;
  /** The lines in which a match begins. Only the screen knows its lines, so this is null until it has been drawn. */
  readonly lines: readonly number[] | null;
  /** Index of the current match in `lines`. */
  readonly current: number;
}

export interface View {
  /** The path of open screens; the last one is shown. */
  readonly places: readonly [Place, ...Place[]];
  /** The value of `places` before the last navigation. The key `-` (`last-screen`) returns there. */
  readonly last: readonly [Place, ...Place[]] | null;
  readonly lists: Readonly<Record<ListName, ListView>>;
  /** First visible line of a text screen. */
  readonly scroll: number;
  readonly search: TextSearch | null;
  readonly overlay: Overlay | null;
  /** The filter that is being typed, or the search if `list` is null. Esc restores the text `before`. */
  readonly prompt: { readonly list: ListName | null; readonly input: TextInput; readonly before: string } | null;
  readonly flash: {
    /** Of a refused command: the letters of its verb that a confirmation would still bring. */
    readonly expects?: string | undefined;
    readonly level: Level;
    readonly sentence: string;
    readonly remedy: string;
    readonly until: number;
    /** Set while the message waits for the outcome of a refresh. */
    readonly refreshingSince?: number;
  } | null;
  /** The controller on the metrics screen; null: the leader. */
  readonly metricsOf: string | null;
  /** Index of the charts' time span in `windowsMinutes`. */
  readonly metricsWindow: number;
  /** For each kind, the tags that the list of entities shows as columns. */
  readonly tagColumns: ReadonlyMap<string, readonly string[]>;
  /** The panel of the overview with the cursor. */
  readonly panel: 'members' | 'routers' | 'events';
  /** Key of the folded row whose events are listed. */
  readonly expanded: string | null;
  /** Commands typed into the palette, newest last. */
  readonly history: readonly string[];
}

/** The part of the state that is given when the console starts. */
interface Given extends Moment {
  readonly cluster: string;
  readonly operator: string;
  readonly version: string;
  /** Makes the request ids of this console unique, together with a counter. */
  readonly nonce: string;
  /** While locked, the console makes no changes. */
  readonly locked: boolean;
  readonly theme: ThemeName;
  /** Number of colours that the terminal shows. */
  readonly colorDepth: ColorDepth;
  readonly size: { readonly columns: number; readonly rows: number };
  readonly stageDefaults?: StageDefaults | undefined;
}

/** Times that the console takes itself are steady times. Times from controllers are timestamps: see `wallTime`. */
export interface State extends Given {
  readonly startedAt: number;
  readonly origin: Origin;
  readonly count: number;
  /** What NATS permits the operator's credentials. */
  readonly access: FoundAccess;
  readonly keymap: Keymap;
  /** First line of the last page of the text that was drawn last. Only the screen knows how long its text is. */
  readonly lastPageTop: number;
  readonly connection: Connection;
  readonly nodes: ReadonlyMap<string, NodeRecord>;
  readonly processes: readonly ManagedProcess[];
  readonly routers: RouterData;
  readonly routerEntities: RouterEntities;
  readonly rollout: RolloutData;
  readonly rejections: RejectionData;
  readonly running: RunningData;
  readonly site: SiteData;
  readonly events: EventData;
  readonly history: HistoryData;
  readonly pastMetrics: PastMetrics;
  readonly operations: OperationData;
  readonly model: ModelData;
  readonly entity: EntityData;
  readonly changes: ChangeList;
  readonly snapshots: SnapshotData;
  readonly log: LogData;
  readonly register: RegisterData;
  readonly contexts: { readonly rows: readonly ContextRow[]; readonly notBefore: number };
  readonly view: View;
}

export interface StartingPoint extends Given {
  readonly origin?: Origin | undefined;
  /** Default: the built-in keys. */
  readonly keymap?: Keymap;
  /** Commands typed into the palette of earlier consoles, newest last. */
  readonly history?: readonly string[];
}

const untouchedList: ListView = { index: 0, id: null, top: 0, filter: '', marks: [], sort: null };

const unnamed: Origin = { from: '', context: null, mark: {} };

export function initialState({
  history = [],
  keymap = defaultKeymap,
  origin = unnamed,
  ...given
}: StartingPoint): State {
  return {
    ...given,
    origin,
    keymap,
    startedAt: given.now,
    count: 0,
    access: 'admin',
    lastPageTop: scrollMax,
    connection: { up: true, since: given.now, lastHeardAt: null },
    nodes: new Map(),
    processes: [],
    routers: { ...unread, views: [], pages: [] },
    routerEntities: { ...unread, isOutdated: true, entities: [], reading: null },
    rollout: { ...unread, of: null, value: null },
    rejections: { ...unread, entities: [] },
    running: { ...unread, of: {}, rows: [] },
    site: unaskedSite,
    events: { rows: [], heard: 0, duplicates: 0, paused: null },
    history: { ...unread, rare: [], frequent: [], keptSince: null, completeSince: 0, isPartial: false },
    pastMetrics: { ...unread, settled: [] },
    operations: { ...unread, byId: new Map() },
    model: {
      ...unread,
      kind: 'router',
      filter: '',
      selectors: [],
      entities: [],
      position: null,
      reading: null,
      more: false,
    },
    entity: unreadEntity,
    changes: unreadChanges,
    log: unreadLog,
    register: { ...unread, rows: [], pages: [], more: false },
    snapshots: { ...unread, byNode: new Map() },
    contexts: { rows: [], notBefore: 0 },
    view: {
      places: [{ screen: 'overview' }],
      last: null,
      // The keys are exactly the names of the lists.
      lists: Object.fromEntries(listNames.map((name) => [name, untouchedList])) as View['lists'],
      scroll: 0,
      search: null,
      overlay: null,
      prompt: null,
      flash: null,
      metricsOf: null,
      metricsWindow: 1,
      tagColumns: new Map(),
      panel: 'members',
      expanded: null,
      history,
    },
  };
}

/**
 * Whether requests may be sent. They are pointless while disconnected, or before any controller's status has arrived.
 */
export function mayAsk({ connection, nodes }: State): boolean {
  return connection.up && nodes.size > 0;
}

export function placeOf(state: State): Place {
  return state.view.places.at(-1) ?? state.view.places[0];
}

/** The state with some fields of the view changed. */
export function withView(state: State, change: Partial<View>): State {
  return { ...state, view: { ...state.view, ...change } };
}

/** What this operator types to run a command of the palette, such as `:unlock`. */
export function paletteHint({ keymap }: State, command: string): string {
  return commandHint(keyFor(keymap, 'palette'), command);
}

/** Shows the dialog with some of its fields changed. */
export function withDialog<Dialog extends Overlay>(state: State, dialog: Dialog, change: Partial<Dialog>): State {
  return withView(state, { overlay: { ...dialog, ...change } });
}

export function withList(state: State, name: ListName, change: Partial<ListView>): State {
  const { lists } = state.view;
  return withView(state, { lists: { ...lists, [name]: { ...lists[name], ...change } } });
}
