/** Lists the other clusters, one per context, with their health, and switches to one of them. */

import { type Column, none, sortedText } from '../../../presentation/columns/column.js';
import type { ContextMark } from '../../../presentation/context-mark.js';
import { glyphs, type Tone } from '../../../presentation/tones.js';
import type { ContextRow, ContextView } from '../clusters.js';
import { flash, flashed } from '../input/navigation.js';
import type { Answered, MessageOf, Step } from '../messages.js';
import { placeOf, type State, withView } from '../state.js';

/** Names the cluster in prompts and results of a change, as in `cluster prod (context prod)`. */
export function clusterText({ cluster, origin: { from } }: Pick<State, 'cluster' | 'origin'>): string {
  return from === '' ? `cluster ${cluster}` : `cluster ${cluster} (${from})`;
}

/** Each check opens a connection to every cluster, so limit how often that happens. */
const lookEveryMs = 10_000;

export function pollContexts(state: State): Step<State> {
  if (placeOf(state).screen !== 'contexts' || state.now < state.contexts.notBefore) return [state, []];
  return [{ ...state, contexts: { ...state.contexts, notBefore: state.now + lookEveryMs } }, [{ type: 'look' }]];
}

export function takeContexts(state: State, views: readonly ContextView[]): State {
  const before = new Map(state.contexts.rows.map((row) => [row.name, row.look]));
  const rows = views.map((view) => ({ ...view, look: before.get(view.name) ?? null }));
  return { ...state, contexts: { ...state.contexts, rows } };
}

export function takeLook(state: State, { name, look }: Extract<Answered, { type: 'looked' }>): State {
  const rows = state.contexts.rows.map((row) => (row.name === name ? { ...row, look } : row));
  return { ...state, contexts: { ...state.contexts, rows } };
}

/** Switches to another context. The console leaves the current cluster only after the other cluster was reached. */
export function switchTo(state: State, name: string): Step<State> {
  if (name === state.origin.context) return flashed(state, 'info', `You are already using ${name}.`);
  return flashed(state, 'info', `Connecting to ${name} ...`, [{ type: 'switch', name }]);
}

export function takeNotSwitched(state: State, { name, look }: Extract<Answered, { type: 'not-switched' }>): State {
  return flash(state, 'bad', `Still in ${state.cluster}. ${name}: ${look.sentence}`);
}

/** Closes any dialog, because its checks were made for the earlier hosts. */
export function takeReplanned(state: State, { servers, areAllNew }: MessageOf<'replanned'>): State {
  const { overlay } = state.view;
  const closed = withView(state, { overlay: overlay?.kind === 'palette' ? overlay : null });
  // The remedies would otherwise advise starting the old machines, which must stay off.
  const nodes: State['nodes'] = areAllNew ? new Map() : state.nodes;
  const connection = { ...state.connection, server: undefined };
  const sentence = `The hosts of ${state.cluster} were planned again. The console now uses ${servers.join(', ')}.`;
  return flash({ ...closed, nodes, connection }, 'warn', sentence);
}

const markTones = { red: 'badge-bad', yellow: 'badge-warn', green: 'badge-ok', blue: 'badge-info' } as const;

/** The tone of the theme that matches a label's colour. */
export function toneOfMark({ color }: ContextMark): Tone {
  return color === undefined ? 'strong' : markTones[color];
}

export const contextColumns: readonly Column<ContextRow, Pick<State, 'origin'>>[] = [
  {
    key: 'name',
    title: 'Context',
    names: true,
    width: 12,
    widthMax: 32,
    cell: (row, state) => ({
      text: row.name === state.origin.context ? `${row.name} (here)` : row.name,
      tone: 'strong',
    }),
    by: (row) => row.name,
  },
  {
    key: 'label',
    title: 'Label',
    names: true,
    width: 8,
    widthMax: 26,
    dropOrder: 2,
    cell: ({ mark }) => (mark.label === undefined ? none : { text: ` ${mark.label} `, tone: toneOfMark(mark) }),
    by: ({ mark }) => mark.label ?? '',
  },
  { key: 'cluster', title: 'Cluster', names: true, width: 10, widthMax: 24, ...sortedText((row) => row.cluster) },
  {
    key: 'leader',
    title: 'Leader',
    names: true,
    width: 8,
    widthMax: 20,
    dropOrder: 1,
    cell: ({ look }) => (look?.leader == null ? none : { text: look.leader }),
    by: ({ look }) => look?.leader ?? '',
  },
  {
    key: 'health',
    title: 'Health',
    width: 24,
    widthMax: 120,
    cell: ({ look }) =>
      look === null
        ? { text: 'Asking ...', tone: 'dim' }
        : { text: `${glyphs[look.level]} ${look.sentence}`, tone: look.level },
    by: ({ look }) => look?.level ?? '',
  },
];
