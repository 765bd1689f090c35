import test from 'ava';
import { releaseWarnings, restartWarnings } from '../../../console/deploy/flows/plan-pods.js';
import { factsOf } from '../../../console/session/cluster-view.js';
import { remedyFor } from '../../../messaging/rules/health/advise/causes.js';
import { mayEmptyVolume } from '../../../messaging/rules/health/judge/pod-replacement.js';
import { shellCommands } from '../../../messaging/rules/health/word/commands.js';
import { alarmRemedy, forPod } from '../../../messaging/rules/health/word/pods.js';
import { progressOf, statusOf } from '../../ui/console/fixtures.js';

const pod = { name: 'n2', platform: 'kubernetes', namespace: 'shops' } as const;

test('a plan warns unless the cluster is known to survive a failure', (t) => {
  const progress = [progressOf('n1'), progressOf('n2'), progressOf('n3', { active: false })];
  t.deepEqual(restartWarnings(['n1', 'n2', 'n3'].map((id) => statusOf(id))), []);
  t.regex(restartWarnings([statusOf('n1', { raft: { progress } }), statusOf('n2')]).join(), /no failure without n3/);
  t.regex(restartWarnings([statusOf('n2')]).join(), /no failure without n1 and n3/);
  for (const heard of ['unknown', []] as const) t.regex(restartWarnings(heard).join(), /could not ask/);
});

test('a plan warns of pods that cannot be replaced one at a time', (t) => {
  const running = (version: string) => releaseWarnings([statusOf('n1', { version })]).join();
  t.regex(running('0.12.0'), /n1 has version 0\.12\.0.*two ways forward/);
  t.is(running('0.13.0'), '');
});

test('a volume is deleted only while there is a leader, and a pod is forced only if its node is off', (t) => {
  for (const type of ['unreachable', 'damaged'] as const)
    for (const [heard, deletes] of [
      ['n1', true],
      ['n2', false],
    ] as const) {
      const facts = factsOf([{ ...statusOf(heard), host: { ...pod, name: heard } }], 'demo');
      const remedy = remedyFor({ type, nodes: ['n3'] }, { facts, commands: shellCommands });
      t.is(remedy.includes('kubectl --namespace shops delete pvc/data-n3 pod/n3'), deletes, remedy);
      t.is(/Only if you know that its node is switched off: `[^`]*--force`/.test(remedy), type === 'unreachable');
    }
});

test('a command for a stopped controller becomes one for a pod, and keeps a copy of the data', (t) => {
  const reset = 'Run `quorate reset --data-dir DIR`.';
  t.is(forPod(reset, { name: 'a', platform: 'systemd' }, true), reset);
  t.regex(forPod(reset, pod, true), /`quorate snapshot save FILE --node n2 && kubectl .* delete pvc/);
  t.regex(alarmRemedy(`Run \`quorate snapshot save FILE --node n2\`. ${reset}`, pod), /Run `kubectl .* pod\/n2`/);
  const rewritten = forPod(reset, pod, false);
  t.regex(rewritten, /s\/@pod\/n2\/.*quorate-maintenance -- quorate reset --data-dir \/var\/lib\/quorate`/);
  t.is(forPod(rewritten, pod, true), rewritten);
});

test('the console offers to replace only a pod that the quorum does not need', (t) => {
  const progress = [progressOf('n1'), progressOf('n2'), progressOf('n3', { active: false })];
  const degraded = factsOf([statusOf('n1', { raft: { progress } }), statusOf('n2')], 'demo');
  t.deepEqual(
    ['n1', 'n2', 'n3'].map((id) => mayEmptyVolume(degraded, id)),
    [false, false, true],
  );
  t.false(mayEmptyVolume(factsOf([statusOf('n2')], 'demo'), 'n3'));
});
