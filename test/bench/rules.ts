/** `npm run bench rules`: what a change of delivered rules costs. The agents are real processes on the controller's machine. */
import { readOptions } from '../support/options.js';
import { outputText, rendering, ruleOf, startRuledSites, textOfRules } from '../system/agent/support/ruled-sites.js';
import { cpuMsWithChildren } from './costs.js';

const given = readOptions(
  {
    command: 'npm run bench rules',
    purpose: 'What a change of delivered rules costs the command and an agent.',
    examples: [['--sites 30 --rules 3', 'ten times the sites']],
  },
  {
    sites: { type: 'string', number: 'whole', default: '3', describe: 'agents' },
    rules: { type: 'string', number: 'whole', default: '3', describe: 'rules of each agent, each with a config' },
  },
);
const numbered = (prefix: string, count: string) => Array.from({ length: Number(count) }, (_, at) => `${prefix}${at}`);
const [ids, names] = [numbered('shop-', given.sites), numbered('app', given.rules)];
const endings: (() => unknown)[] = [];
const sites = await startRuledSites({ timeout() {}, teardown: (end) => void endings.push(end) }, ids);
const configs = Object.fromEntries(names.map((name) => [name, name]));
const cpuMs = (): number => ids.reduce((sum, id) => sum + cpuMsWithChildren(sites.agentOf(id)?.pid ?? 0), 0);

/** @param changed how many rules get the template with this word */
async function measure(what: string, word: string, changed: number): Promise<void> {
  const own = (at: number) => ({ healthInterval: undefined, probation: '1s', ...(at < changed && rendering(word)) });
  const rules = `# ${what}\n${textOfRules(Object.fromEntries(names.map((name, at) => [name, ruleOf(name, own(at))])))}`;
  const [fromCpuMs, fromMs] = [cpuMs(), performance.now()];
  const result = await sites.apply({ rules, configs });
  if (result.code !== 0) throw new Error(outputText(result));
  const seconds = ((performance.now() - fromMs) / 1_000).toFixed(1);
  console.log(`${what}: ${seconds} s; ${Math.round((cpuMs() - fromCpuMs) / ids.length)} ms of CPU time for each agent`);
}

for (const id of ids) await sites.start(id);
await measure('the first delivery', '', 0);
await measure('only a remark', '', 0);
await measure('one changed template', 'one', 1);
await measure('all templates', 'all', names.length);
for (const end of endings) await end();
