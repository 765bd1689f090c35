/**
 * Chooses the screen for the current state, and passes it the data that it shows. Screens show only data that
 * controllers have reported, and show its age if it is older than two seconds.
 */

import { Text } from 'ink';
import { judgeHealth } from '../../../messaging/rules/health/judge/judge.js';
import { servingStatus } from '../../presentation/rejections.js';
import { policyNote } from '../../presentation/stages.js';
import { cut, wrap } from '../../presentation/text.js';
import { glyphs } from '../../presentation/tones.js';
import { keyFor } from '../key-bindings.js';
import { barredBy, withheldBy } from '../state/actions/offers.js';
import { quickFixesOf } from '../state/actions/quick-fixes.js';
import { paletteCommands } from '../state/commands/palette.js';
import { kindsOf } from '../state/data/model-data.js';
import { followsUndo, listedRollouts, outcomeShown } from '../state/data/rollout.js';
import { contextsOf } from '../state/input/keys.js';
import { isTooSmall, unprunedLines } from '../state/layout.js';
import { columnsMin, rowsMin } from '../state/limits.js';
import { type Facts, placeOf, type State, withView } from '../state/state.js';
import { themeFor } from '../theme.js';
import type { Target } from './components/confirmation.js';
import { Frame } from './components/frame.js';
import { SpokenFor, ThemeContext } from './components/line.js';
import { ViewportContext, viewportOf } from './components/viewport.js';
import { Change } from './dialogs/change.js';
import { NewController } from './dialogs/new-controller.js';
import { Help, Menu, Palette } from './dialogs/overlays.js';
import { ProcessDialog } from './dialogs/process.js';
import { Retry } from './dialogs/retry.js';
import { Stages } from './dialogs/stages.js';
import { Waiting } from './dialogs/waiting.js';
import { OperationScreen, Preparing, type Records, Workflow } from './dialogs/workflow.js';
import { footerOf, headerOf } from './frame-selectors.js';
import { Attention } from './pages/attention.js';
import { PastChangeScreen, Undo } from './pages/changes.js';
import { EntityScreen, EventScreen, Router, SnapshotScreen } from './pages/details.js';
import { Moment } from './pages/history.js';
import { Hosts } from './pages/hosts.js';
import { Register, RegisterEntry } from './pages/key-register.js';
import { Backups, Changes, Contexts, Events, History, Members, Model, Operations, Routers } from './pages/lists.js';
import { Log, LogLine } from './pages/log.js';
import { Member } from './pages/member.js';
import { Metrics } from './pages/metrics.js';
import { Overview } from './pages/overview.js';
import { RolloutScreen } from './pages/rollout.js';
import { followedChange, menuOf, overviewOf, paneOf } from './selectors.js';

export function Screens({ state }: { readonly state: State }) {
  if (isTooSmall(state.size)) {
    return <TooSmall state={state} />;
  }
  return (
    <ThemeContext.Provider value={themeFor(state.theme, state.colorDepth)}>
      <SpokenFor.Provider value={state.view}>
        <ViewportContext.Provider value={viewportOf(state)}>
          <Frame rows={state.size.rows} header={headerOf(state)} footer={footerOf(state)}>
            <Body state={state} />
          </Frame>
        </ViewportContext.Provider>
      </SpokenFor.Provider>
    </ThemeContext.Provider>
  );
}

/** A terminal too small for any screen still shows the cluster's health. */
function TooSmall({ state }: { readonly state: State }) {
  const { columns, rows } = state.size;
  const needed = `Quorate needs a terminal of ${columnsMin}x${rowsMin}; this one is ${columns}x${rows}. ${keyFor(state.keymap, 'quit')} quits.`;
  const { level, sentence } = judgeHealth(state);
  const lines = [needed, `${glyphs[level]} ${sentence}`].flatMap((text) => wrap(text, columns)).slice(0, rows);
  return <Text wrap="truncate">{lines.map((line) => cut(line, columns)).join('\n')}</Text>;
}

function targetOf(state: State): Target {
  const { cluster, origin } = state;
  return { cluster, origin, withheld: withheldBy(state), barred: barredBy(state, 'deploy') };
}

function factsOf({ now, wallOffsetMs, startedAt, cluster, connection, nodes, processes, origin }: State): Facts {
  return { now, wallOffsetMs, startedAt, cluster, connection, nodes, processes, origin };
}

function recordsOf({ operations, connection, now, wallOffsetMs, cluster, origin, nodes, startedAt }: State): Records {
  return { operations, connection, now, wallOffsetMs, cluster, origin, nodes, startedAt };
}

function Body({ state }: { readonly state: State }) {
  const { overlay } = state.view;
  switch (overlay?.kind) {
    case undefined:
      return <Screen state={state} />;
    case 'help': {
      const contexts = contextsOf(withView(state, { overlay: null }));
      return <Help keymap={state.keymap} screen={placeOf(state).screen} contexts={contexts} top={overlay.top} />;
    }
    case 'palette':
      return (
        <Palette input={overlay.input} found={paletteCommands(state, overlay.input.text)} cursor={overlay.index} />
      );
    case 'menu':
      return <Menu title={overlay.title} entries={menuOf(state, overlay.items)} cursor={overlay.index} />;
    case 'workflow':
      return <Workflow target={targetOf(state)} records={recordsOf(state)} dialog={overlay} />;
    case 'process':
      return <ProcessDialog target={targetOf(state)} dialog={overlay} />;
    case 'waiting':
      return <Waiting dialog={overlay} />;
    case 'preparing':
      return <Preparing dialog={overlay} />;
    case 'change':
      return <Change target={targetOf(state)} dialog={overlay} />;
    case 'stages':
      return <Stages dialog={overlay} target={targetOf(state)} />;
    case 'retry':
      return <Retry target={targetOf(state)} dialog={overlay} />;
    case 'undo':
      return <Undo target={targetOf(state)} dialog={overlay} />;
  }
}

function Screen({ state }: { readonly state: State }) {
  const place = placeOf(state);
  switch (place.screen) {
    case 'overview':
      return <Overview facts={factsOf(state)} data={overviewOf(state)} />;
    case 'members':
      return <Members pane={paneOf(state, 'members')} facts={factsOf(state)} />;
    case 'member':
      return <Member facts={factsOf(state)} node={place.node} />;
    case 'hosts':
      return <Hosts pane={paneOf(state, 'hosts')} facts={factsOf(state)} />;
    case 'register':
      return <Register pane={paneOf(state, 'register')} register={state.register} />;
    case 'register-entry':
      return <RegisterEntry row={place.row} />;
    case 'log':
      return <Log pane={paneOf(state, 'log')} facts={factsOf(state)} log={state.log} />;
    case 'log-line':
      return <LogLine row={place.row} />;
    case 'routers':
      return <Routers pane={paneOf(state, 'routers')} facts={factsOf(state)} routers={state.routers} />;
    case 'router':
      return (
        <Router
          facts={factsOf(state)}
          routers={state.routers}
          running={state.running}
          router={place.router}
          site={state.site}
          mayAsk={state.access === 'admin'}
        />
      );
    case 'model':
      return <Model pane={paneOf(state, 'model')} model={state.model} kinds={kindsOf(state)} />;
    case 'entity':
      return (
        <EntityScreen
          facts={factsOf(state)}
          data={state.entity}
          running={state.running}
          kind={place.kind}
          id={place.id}
        />
      );
    case 'changes':
      return <Changes pane={paneOf(state, 'changes')} changes={state.changes} />;
    case 'past-change':
      return <PastChangeScreen change={place.change} />;
    case 'rollout':
      return (
        <RolloutScreen
          pane={paneOf(state, 'rollout')}
          rollout={state.rollout}
          all={listedRollouts(state)}
          what={followedChange(state)}
          ended={outcomeShown(state)}
          isUndo={followsUndo(state)}
          policy={policyNote(servingStatus(state), state.origin.aim)}
          routers={state.routers}
        />
      );
    case 'events':
      return <Events pane={paneOf(state, 'events')} events={state.events} />;
    case 'event':
      return <EventScreen row={place.row} />;
    case 'operations':
      return (
        <Operations pane={paneOf(state, 'operations')} operations={state.operations} connected={state.connection.up} />
      );
    case 'operation':
      return <OperationScreen records={recordsOf(state)} id={place.id} />;
    case 'attention':
      return <Attention facts={factsOf(state)} quickFixes={quickFixesOf(state)} />;
    case 'new-controller':
      return <NewController facts={factsOf(state)} replaces={place.replaces} />;
    case 'metrics':
      return <Metrics facts={factsOf(state)} wanted={state.view.metricsOf} window={state.view.metricsWindow} />;
    case 'backups':
      return (
        <Backups
          pane={paneOf(state, 'snapshots')}
          schedules={paneOf(state, 'backups')}
          note={unprunedLines(state)}
          facts={factsOf(state)}
          snapshots={state.snapshots}
        />
      );
    case 'snapshot':
      return <SnapshotScreen snapshots={state.snapshots} id={place.id} />;
    case 'contexts':
      return <Contexts pane={paneOf(state, 'contexts')} cluster={state.cluster} origin={state.origin} />;
    case 'history':
      return <History pane={paneOf(state, 'history')} title="History" history={state.history} />;
    case 'incidents':
      return <History pane={paneOf(state, 'incidents')} title="Incidents" history={state.history} />;
    case 'moment':
      return <Moment history={state.history} row={place.row} />;
  }
}
