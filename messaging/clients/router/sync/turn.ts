/** Types of the router's state machine (state, inputs, effects), and helpers that its parts share. */

import type { WireError } from '../../../wire/errors.js';
import type { IndexType, Position, Timeline } from '../../../wire/position.js';
import type { VersionRange } from '../../../wire/protocol.js';
import { supportsDirected } from '../../../wire/schemas/directed.js';
import type { Entity } from '../../../wire/schemas/model.js';
import type {
  EndpointList,
  Heartbeat,
  HelloReply,
  HelloRequest,
  RouterAlert,
  RouterDirect,
} from '../../../wire/schemas/router.js';
import { type Alerts, type NewAlarm, nextToSend, type RouterAlarm, raiseAlarm } from '../alerts.js';
import type { WireChange } from './change.js';
import type { EndpointFinding, Origin } from './endpoints.js';
import type * as following from './follow.js';

export interface RouterSettings {
  readonly cluster: string;
  readonly router: string;
  readonly version: string;
  /** Scope of the model to hold: all of it, or the router's own part. */
  readonly scope: 'whole' | 'own';
  readonly protocol: VersionRange;
  readonly indexTypes: readonly IndexType[];
  /** Increases at each start of the router. */
  readonly incarnation: number;
}

/**
 * The phase of a router.
 * - `disconnected`: no NATS server is reachable.
 * - `greeting`: no controller has answered the hello yet, or the controllers have stopped answering.
 * - `refused`: the controllers do not accept this router, and it retries periodically.
 * - `syncing`: changes or the whole model are being fetched.
 * - `live`: the router has caught up with every change that it knows of.
 */
export type RouterPhase = 'disconnected' | 'greeting' | 'refused' | 'syncing' | 'live';

export interface RouterState {
  readonly settings: RouterSettings;
  readonly connected: boolean;
  readonly hello: {
    readonly request: number;
    readonly outstanding: boolean;
    /** Set while a timer for the next hello runs: `soon` after a connection or a message, `later` after a failure. */
    readonly due: 'soon' | 'later' | null;
    /** The controller to which the newest hello was sent; null if it was sent to any controller. */
    readonly controller: string | null;
    /** The list of controllers that the router held when it sent the hello. */
    readonly endpoints: EndpointList | null;
    readonly attempt: number;
    readonly refusal: WireError | null;
    /**
     * Controllers that are still to be asked after one controller refused the router's version. During an upgrade
     * another may accept it, so the router counts as refused only after all have been asked. Null if no such search is
     * in progress.
     */
    readonly others: readonly string[] | null;
  };
  /** The settings agreed at the last accepted hello on this connection. */
  readonly session: Session | null;
  /** The checksum of the router's model that the next heartbeat will include, if any. */
  readonly reportDue: ReportKind | null;
  readonly endpoints: EndpointList | null;
  /** The router's cluster according to its model files, or to a list that was unusable. It counts only while the router has no list. */
  readonly origin?: Origin;
  readonly follow: following.Follow;
  readonly alerts: Alerts;
}

export type ReportKind = 'sha256' | 'sum';

export interface Session {
  readonly controller: string;
  readonly protocolVersion: number;
  readonly heartbeatMs: number;
  /** Present if the controllers take keepalives. */
  readonly keepaliveMs?: number;
}

export type RouterTimer = 'hello' | 'sync' | 'alert' | 'heartbeat';

export type RouterInput =
  | { readonly input: 'start'; readonly finding: EndpointFinding }
  | { readonly input: 'connected' }
  | { readonly input: 'disconnected' }
  /** `reply` is null if there was no answer, or an unreadable one. */
  | { readonly input: 'hello-answered'; readonly request: number; readonly reply: HelloReply | null }
  | { readonly input: 'sync-answered'; readonly request: number; readonly outcome: following.SyncOutcome }
  | { readonly input: 'alert-answered'; readonly id: string; readonly taken: boolean }
  | { readonly input: 'change'; readonly change: WireChange }
  /** The router switches to directed delivery, or away from it, while it holds `entities`. */
  | { readonly input: 'delivery'; readonly directed: boolean; readonly entities: readonly Entity[] }
  /** The first broadcast has arrived on this connection, while the leader was at `position`. */
  | { readonly input: 'broadcasts-heard'; readonly position: Position }
  /** `list` is not validated yet. */
  | { readonly input: 'endpoints'; readonly list: unknown }
  | { readonly input: 'endpoints-unsaved'; readonly reason: string }
  | { readonly input: 'direct'; readonly direct: RouterDirect }
  | { readonly input: 'timer'; readonly timer: RouterTimer };

export type RouterCounter =
  | following.FollowCounter
  | 'hellos'
  | 'hellosRefused'
  | 'endpointsAccepted'
  | 'endpointsRefused'
  | 'alertsDropped'
  | 'undecodable';

export type RouterEffect =
  | Exclude<
      following.FollowEffect,
      { readonly effect: 'count' } | { readonly effect: 'timer' } | { readonly effect: 'conflict' }
    >
  | { readonly effect: 'count'; readonly counter: RouterCounter }
  /** Starts the named timer, replacing a running one, with a random time between the two limits. */
  | { readonly effect: 'timer'; readonly timer: RouterTimer; readonly minMs: number; readonly maxMs: number }
  /** Sends a hello to `controller`, or to any controller if that is null. */
  | {
      readonly effect: 'hello';
      readonly request: number;
      readonly hello: HelloRequest;
      readonly controller: string | null;
    }
  | {
      readonly effect: 'heartbeat';
      readonly heartbeat: Omit<Heartbeat, 'counters' | 'report'>;
      readonly reports: ReportKind | null;
    }
  | { readonly effect: 'alert'; readonly alert: RouterAlert }
  | { readonly effect: 'alarm'; readonly alarm: RouterAlarm }
  | { readonly effect: 'save-endpoints'; readonly list: EndpointList }
  | { readonly effect: 'phase'; readonly phase: RouterPhase };

/** One turn of the reducer: the next state, and the effects to carry out. */
export interface Turn {
  state: RouterState;
  readonly nowMs: number;
  readonly out: RouterEffect[];
}

export function wantsDirected(settings: RouterSettings): boolean {
  return settings.scope === 'own' && supportsDirected(settings);
}

export function timer(turn: Turn, name: RouterTimer, minMs: number, maxMs: number): void {
  turn.out.push({ effect: 'timer', timer: name, minMs, maxMs });
}

export function follow(
  turn: Turn,
  work: (state: following.Follow, out: following.FollowEffects) => following.Follow,
): void {
  const effects: following.FollowEffects = [];
  const followed = work(turn.state.follow, effects);
  // Requests wait until a controller has accepted the router; `resume` then sends them.
  const mayAsk = turn.state.session !== null;
  turn.state = { ...turn.state, follow: followed };
  for (const effect of effects) {
    if (effect.effect === 'conflict') raiseConflict(turn, effect);
    else if (mayAsk || (effect.effect !== 'ask' && effect.effect !== 'timer')) turn.out.push(effect);
  }
}

function raiseConflict(turn: Turn, conflict: { readonly known: Timeline; readonly claimed: Timeline }): void {
  raise(turn, {
    code: 'router.timeline.conflict',
    kind: '',
    severity: 'error',
    message: `two timelines have epoch ${conflict.known.epoch}: the router keeps ${conflict.known.id} and ignores ${conflict.claimed.id}`,
    details: [conflict.known.id, conflict.claimed.id],
  });
}

export function raise(turn: Turn, given: NewAlarm): void {
  const { alerts, settings } = turn.state;
  const { router, incarnation } = settings;
  const raised = raiseAlarm(alerts, given, { router, incarnation, nowMs: turn.nowMs });
  if (raised === null) return;
  if (raised.dropped) turn.out.push({ effect: 'count', counter: 'alertsDropped' });
  turn.state = { ...turn.state, alerts: raised.alerts };
  turn.out.push({ effect: 'alarm', alarm: raised.alarm });
  sendAlert(turn);
}

/**
 * Sends the next pending alert. This needs a connection but no session, because a refused router must be able to report
 * that.
 */
export function sendAlert(turn: Turn): void {
  const { alerts, connected } = turn.state;
  const alert = connected ? nextToSend(alerts) : null;
  if (alert === null) return;
  turn.state = { ...turn.state, alerts: { ...alerts, outstanding: true } };
  turn.out.push({ effect: 'alert', alert });
}

export const originOf = ({ endpoints, origin }: RouterState): Origin | undefined => endpoints ?? origin;
