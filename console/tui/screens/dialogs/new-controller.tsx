/** How to add a controller: the commands for its host, and how to join it once it runs. */

import { isLeftBehind, reuseRemedy } from '../../../../messaging/rules/health/advise/removed.js';
import { leaderOf, mayJoin, membersOf } from '../../../../messaging/rules/health/judge/members.js';
import { deploymentOf } from '../../../../messaging/rules/health/judge/places.js';
import { mayEmptyVolume } from '../../../../messaging/rules/health/judge/pod-replacement.js';
import { emptyVolume, ifNodeIsOff, isPod, type Pod } from '../../../../messaging/rules/health/word/pods.js';
import { shellOption } from '../../../../messaging/util/shell-word.js';
import { startCommand } from '../../../presentation/start-command.js';
import { glyphs } from '../../../presentation/tones.js';
import { commandHint } from '../../key-bindings.js';
import type { Facts } from '../../state/state.js';
import { unheardText } from '../../state/unknown.js';
import { headingSpans } from '../components/heading.js';
import type { Spans } from '../components/line.js';
import { useViewport, type Viewport } from '../components/viewport.js';
import { adviceLines, sentenceLines, TextScreen } from '../pages/text.js';

interface NewControllerProps {
  readonly facts: Facts;
  /** The member that the new controller replaces. */
  readonly replaces: string | null;
}

export function NewController({ facts, replaces }: NewControllerProps) {
  const viewport = useViewport();
  const { width } = viewport;
  const title = headingSpans({ title: replaces === null ? 'Add a controller' : `Replace ${replaces}`, width });
  const place = deploymentOf(facts);
  const steps = isPod(place) ? podLines(facts, place, replaces, viewport) : hostLines(facts, replaces, viewport);
  return <TextScreen lines={[title, ...steps]} />;
}

/** The start command for a cluster that was set up by hand. It uses the leader's connection settings. */
function startByHand(facts: Facts): string {
  const { addresses = [], insecure = [] } = leaderOf(facts)?.record.status ?? {};
  return startCommand({
    id: 'ID',
    'data-dir': 'DIR',
    cluster: facts.cluster,
    nats: addresses.length === 0 ? 'URL' : addresses,
    insecure: insecure.length > 0,
  });
}

const textLines = (line: string, width: number): readonly Spans[] => adviceLines(line, width, 'plain');
const commandLines = (line: string, width: number): readonly Spans[] =>
  adviceLines(line, width - 1, 'strong').map((spans) => [{ text: ' ' }, ...spans]);

/** A pod keeps its name, so it is replaced by giving it an empty volume. */
function podLines(facts: Facts, pod: Pod, replaces: string | null, { width, keyOf }: Viewport): readonly Spans[] {
  const text = (line: string) => textLines(line, width);
  const command = (line: string) => commandLines(line, width);
  if (leaderOf(facts) === null) return text('There is no leader, so keep all volumes. The overview says what to do.');
  if (replaces !== null && !mayEmptyVolume(facts, replaces))
    return text(
      `The quorum needs ${replaces}, so keep its volume. Repair or add other voters first, as the overview says.`,
    );
  if (replaces !== null)
    return [
      ...text('A pod keeps its name. Delete its volume claim, and the leader sends the data again:'),
      ...command(emptyVolume({ ...pod, name: replaces })),
      [],
      ...text(`A pod on a dead node stays Terminating. ${ifNodeIsOff({ ...pod, name: replaces })}`),
    ];
  const rows = membersOf(facts);
  const removed = rows.flatMap(({ record }) => (record?.status.state === 'removed' ? record.status : []));
  const replicas = rows.length + 1 + (rows.length % 2);
  return [
    ...removed.flatMap((each) => [...text(reuseRemedy(each.node, isLeftBehind(each), 'DIR', each.host)), []]),
    ...text('For more pods, each on a node of its own, on the machine with the key folder:'),
    ...command(commandHint(keyOf('palette'), `deploy plan --replicas ${replicas}`)),
    ...command('kubectl apply -f quorate-auth/kubernetes.yaml'),
    ...text('A new pod joins by itself. One with the name of a removed member waits for:'),
    ...command(commandHint(keyOf('palette'), `join ${rows.find(mayJoin)?.id ?? 'POD'}`)),
  ];
}

/** The commands for a deployed host, and for one that is set up by hand. */
function hostLines(facts: Facts, replaces: string | null, { width, keyOf }: Viewport): readonly Spans[] {
  const blank = membersOf(facts).filter(mayJoin);
  const add = `deploy add ADDRESS${replaces === null ? '' : ` ${shellOption('replaces', replaces)}`}`;
  const id = blank[0]?.id ?? 'ID';
  const text = (line: string) => textLines(line, width);
  const command = (line: string) => commandLines(line, width);
  const reuse = ['remove', 'reset', 'join'].map((verb) => commandHint(keyOf('palette'), `${verb} ${replaces ?? 'ID'}`));
  return [
    ...(facts.processes.length === 0
      ? []
      : [
          ...text('To reuse a controller on this machine:'),
          ...command(reuse.join(', then ')),
          [],
          ...text('For a new host:'),
        ]),
    ...text('On the machine with the key folder, this installs and joins the host:'),
    ...command(commandHint(keyOf('palette'), `${add} --ssh root`)),
    ...text('Without --ssh, it waits while you copy the bundle from a second terminal:'),
    ...command('scp quorate-auth/bundles/ID.bundle root@ADDRESS:'),
    ...text('Then, on the new host, as root:'),
    ...command('quorate deploy install ID.bundle'),
    [],
    ...text(
      'In a cluster that was set up by hand, start the controller with a new id and an empty directory. If NATS asks for keys, add the options that `quorate auth add controller ID` prints.',
    ),
    ...command(startByHand(facts)),
    ...text(replaces === null ? 'When it appears below, join it:' : `When it appears below, replace ${replaces}:`),
    ...command(commandHint(keyOf('palette'), replaces === null ? `join ${id}` : `replace ${replaces} ${id}`)),
    [],
    ...(blank.length === 0
      ? sentenceLines(glyphs.info, unheardText(facts) ?? 'No new controller yet.', width, 'dim')
      : blank.flatMap((row) => sentenceLines(glyphs.ok, `${row.id} is ready to join.`, width, 'ok'))),
  ];
}
