/**
 * `node dist/test/core/member/start-up-table.js` prints the rules of the start-up table, in the order in which they
 * are tried.
 */
import { type StartRule, startRules } from '../../../node/member/start/decide-start.js';

function toRow(rule: StartRule, at: number): string {
  const conditions = Object.entries(rule.when).map(([key, values]) => `${key}: ${values.join(' or ')}`);
  const when = conditions.length === 0 ? 'any other case' : conditions.join('; ');
  const outcome =
    typeof rule.outcome === 'string'
      ? `**${rule.outcome}**`
      : `refuse \`${rule.outcome.code}\`: ${rule.outcome.found} *${rule.outcome.remedy}*`;
  return `| ${at + 1} | ${rule.name} | ${when} | ${outcome} |`;
}

console.log('| # | what is found | when | outcome |\n| ---: | --- | --- | --- |');
for (const row of startRules.map(toRow)) console.log(row);
