/** `quorate rollout policy`: shows, sets or clears the policy that the cluster enforces for every writer. */
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { namesText } from '../../../../messaging/rules/rollout/reports.js';
import { defaultBakeMs, withoutFinalAll } from '../../../../messaging/rules/rollout/stage-sizes.js';
import { checkPolicy, policyText } from '../../../../messaging/rules/rollout-policy/settings.js';
import { type PolicyView, type RolloutPolicy, retryModes } from '../../../../messaging/wire/schemas/rollout-policy.js';
import { allOfKind } from '../../../client/read-routers.js';
import { formatDuration, formatTime, plural } from '../../../presentation/format.js';
import { clean } from '../../../presentation/text.js';
import { withSession } from '../../../session/session.js';
import { type CommandContext, followUp, inTarget, usageError } from '../../../terminal/context.js';
import { clientSettings, requestIdSetting, setting, yesSetting } from '../../config/common.js';
import { choiceValue, type SettingValues } from '../../config/setting.js';
import { stageSettings } from '../../flags/rollout.js';
import { argument, defineCommand } from '../../framework/command.js';

const actions = ['show', 'set', 'clear'] as const;
const changesShownMax = 10;

const policySettings = {
  stages: {
    ...stageSettings.stages,
    describe: 'For `set`: the largest stages, such as 1,25%,100%; none turns even the default policy off',
    defaultText: undefined,
  },
  bakeMs: {
    ...stageSettings.bakeMs,
    describe: 'For `set`: the shortest bake time',
    defaultText: formatDuration(defaultBakeMs),
  },
  tolerate: { ...stageSettings.tolerate, defaultText: '0' },
  spread: { ...stageSettings.spread, defaultText: undefined },
  retry: setting({
    flag: 'retry',
    placeholder: 'MODE',
    describe:
      'For `set`: with `manual`, a change that has failed or was aborted is refused unless its command has --retry-failed',
    defaultText: 'auto',
    ...choiceValue(retryModes),
  }),
} as const;

export const rolloutPolicyCommand = defineCommand({
  path: ['rollout', 'policy'],
  summary: 'Show, set or clear the limit on how many routers one change can reach',
  description:
    'The cluster enforces the policy for every client. Outside a rollout, writes may change or stop only as many routers in one bake time as the first stage has. An offline router counts for a day. A rollout uses the settings of the policy by default, and cannot be laxer. `set` replaces the whole policy. `clear` returns to the default one, which judges each change by itself, and which any writer may waive.',
  changes: (words) => words.includes('set') || words.includes('clear'),
  args: {
    action: argument({ placeholder: 'ACTION', describe: 'What to do; `show` if omitted', ...choiceValue(actions) }),
  },
  settings: { ...policySettings, requestId: requestIdSetting, ...clientSettings, yes: yesSetting },
  examples: {
    'One router first, then a quarter, then all':
      'quorate rollout policy set --stages 1,25%,100% --bake 1m --tolerate 5%',
    'The policy, and who has changed it': 'quorate rollout policy show',
    'Return to the default policy': 'quorate rollout policy clear',
  },
  async run(context, { action = 'show', ...given }) {
    const { out } = context;
    const policy = action === 'set' ? policyOf(given) : null;
    if (
      policy === null &&
      [given.stages, given.bakeMs, given.tolerate, given.spread, given.retry].some((each) => each !== undefined)
    )
      throw usageError(`\`${action}\` takes no settings of a policy`, 'Use `quorate rollout policy set`.');
    return withSession(context, given, async ({ client }) => {
      const fitted = policy && (await policyForFleet(context, client, given));
      const view = await out.during(
        'Asking the leader',
        action === 'show'
          ? client.request('rollout.get', { policy: true }).then((found) => found.policy)
          : client.request('rollout.set-policy', { policy: fitted }),
      );
      const { current = null, changes = [] } = view ?? {};
      if (out.json) return out.printJson({ current, changes });
      const isOff = changes[0]?.isOff === true;
      const done = `${out.style('good', '✔')} The rollout policy is ${isOff ? 'off' : action === 'set' ? 'set' : 'cleared'}${inTarget(context)}`;
      const lines =
        action === 'show'
          ? [...stateLines(context, current, isOff), ...changeLines(changes)]
          : [done, ...stateLines(context, current, isOff)];
      out.print(lines.join('\n'));
    });
  },
});

function policyOf({ stages, bakeMs, tolerate, spread, retry }: SettingValues<typeof policySettings>): RolloutPolicy {
  if (stages === undefined) throw usageError('--stages is missing', 'Give, for example, --stages 1,25%,100%.');
  if (stages === null) {
    if ([bakeMs, tolerate, spread, retry].every((each) => each === undefined)) return { stages: 'none', bakeMs: 0 };
    throw usageError('`--stages none` takes no other settings', 'Give it alone, or give stages.');
  }
  const policy = {
    stages: [...stages.map(({ text }) => text), '100%'].join(),
    bakeMs: bakeMs ?? defaultBakeMs,
    tolerate,
    spread,
    retry,
  };
  checkPolicy(policy);
  return policy;
}

/** A policy may be set before its routers exist, so a probable typo is no error. */
async function policyForFleet(
  { out }: CommandContext,
  client: ApiClient,
  given: SettingValues<typeof policySettings>,
): Promise<RolloutPolicy> {
  const { spread } = given;
  if (!given.stages?.some(({ type }) => type === 'selector') && spread === undefined) return policyOf(given);
  const routers = await allOfKind(client, 'router');
  const stages = withoutFinalAll(given.stages ?? [], routers);
  const selectors = stages.filter((size) => size.type === 'selector');
  for (const { text, selects } of selectors)
    if (!routers.some(selects)) out.warn(`the stage ${clean(text)} selects no router`);
  if (spread !== undefined && !routers.some(({ tags }) => Object.hasOwn(tags, spread)))
    out.warn(`no router has the tag ${clean(spread)}`);
  return policyOf({ ...given, stages });
}

function stateLines(context: CommandContext, current: PolicyView['current'], isOff: boolean): readonly string[] {
  if (isOff)
    return [
      'No policy is in force, so a change reaches all routers at once unless its writer asks for stages.',
      `  Return to the default policy: ${followUp(context, 'rollout policy clear')}`,
    ];
  if (current === null)
    return [
      'No rollout policy is set, so the default one applies: a change of several working routers needs stages.',
      '  Any writer may waive that with `--stages none`, but not a policy that is set.',
      `  Set one: ${followUp(context, 'rollout policy set --stages 1,25%,100% --bake 1m')}`,
    ];
  const { limit, used } = current.allowance;
  const names = used.map(
    ({ router, forMs }) => `${router} (${forMs === null ? 'in the rollout' : `for ${Math.ceil(forMs / 1_000)} s`})`,
  );
  return [
    `Rollout policy: ${clean(policyText(current))}`,
    `  Outside a rollout, ${plural(limit, 'online router')} may be changed or stopped every ${formatDuration(current.bakeMs)}.`,
    '  An offline router counts too, until it has been silent for a day.',
    ...(used.length === 0 ? [] : [`  Counted now: ${namesText(names, names.length)}`]),
  ];
}

function changeLines(changes: PolicyView['changes']): readonly string[] {
  const lines = changes
    .slice(0, changesShownMax)
    .map(
      ({ at, by, policy, isOff }) =>
        `  ${formatTime(at)}  ${by} ${policy ? `set ${clean(policyText(policy))}` : isOff ? 'turned it off' : 'cleared it'}`,
    );
  return lines.length === 0 ? [] : ['', 'Changes', ...lines];
}
