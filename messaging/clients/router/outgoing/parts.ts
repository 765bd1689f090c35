/** The parts of a router client from which its messages are made. */

import type { HelloRequest } from '../../../wire/schemas/router.js';
import type { Reporter } from '../apply/reporter.js';
import type { RouterCounters } from '../client-api.js';
import type { RouterClock } from '../clock.js';
import type { ContactWatch } from '../connection/contact.js';
import type { RouterLink } from '../connection/link.js';
import type { ModelSaver } from '../disk/model-saver.js';
import type { RouterModel } from '../model-view.js';
import type { Origin } from '../sync/origin.js';
import type { Dispute } from '../sync/reload.js';
import type { DiskInput, RouterInput, RouterState } from '../sync/router-state.js';
import { wantsDirected } from '../sync/turn.js';

export interface ClientParts {
  readonly clock: RouterClock;
  readonly link: RouterLink;
  readonly model: RouterModel;
  readonly reporter: Reporter;
  readonly contact: ContactWatch;
  readonly saver: ModelSaver | null;
  readonly counters: RouterCounters;
  readonly wantedKeepaliveMs: number;
  readonly state: () => RouterState;
  origin(): Origin | undefined;
  isClosing(): boolean;
  dispatch(input: RouterInput | DiskInput): void;
  giveUpModel(dispute: Dispute | null): void;
}

/** The fields with which a heartbeat says how the router receives changes. */
export function deliveryOf({ state, link }: ClientParts): Pick<HelloRequest, 'directed' | 'broadcasts'> {
  const { follow, session, settings } = state();
  const directed = wantsDirected(settings) ? follow.mode.name === 'directed' : undefined;
  if (link.subscriptions.hasOwnKey) return { directed };
  const unheard = directed !== undefined && (session === null || !directed) ? 'untested' : undefined;
  return { directed, broadcasts: link.subscriptions.broadcasts.areHeard ? 'heard' : unheard };
}

export function provenanceOf({ state, saver }: ClientParts): Pick<HelloRequest, 'history' | 'kept'> {
  return { history: state().follow.history, kept: saver?.kept.report() };
}
