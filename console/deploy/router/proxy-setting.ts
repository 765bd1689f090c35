/** Decides which proxy `deploy router` stores. Pure. */
import { isWebSocket } from '../../../messaging/nats/address.js';
import {
  formatProxy,
  noProxyEntriesOf,
  type ProxyEnv,
  type ProxyVariable,
  parseProxy,
  proxyFormRemedy,
  proxyValueOf,
  proxyVariables,
} from '../../../messaging/nats/proxy/variables.js';
import { warn } from '../../../messaging/rules/operations/finding.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';

export interface ProxySetting {
  readonly variables: ProxyEnv;
  /** The next text of the file. Undefined if the stored setting stays. */
  readonly text: string | undefined;
  /** Messages for the operator. They omit the proxy's credentials. */
  readonly notes: readonly string[];
  readonly findings: readonly Finding[];
}

const heading = '# The proxy of this router. `quorate deploy router` writes it from these variables.\n';

/**
 * Merges the proxy variables of the environment into the stored setting. A variable with a value replaces the stored value, and
 * an empty variable removes it. An unset variable keeps it, because sudo drops these variables. A router without WebSocket
 * addresses stores no new value, because the shell's proxy is then meant for other programs.
 */
export function nextProxySetting(stored: ProxyEnv, env: ProxyEnv, servers: readonly string[]): ProxySetting {
  const variables: Partial<Record<ProxyVariable, string>> = {};
  const findings: Finding[] = [];
  // The file may have been edited by hand.
  const before = (variable: ProxyVariable): string => normalised(variable, proxyValueOf(stored, variable) ?? '') ?? '';
  for (const variable of proxyVariables) {
    const offered = proxyValueOf(env, variable);
    const given = offered && (servers.some(isWebSocket) ? normalised(variable, offered) : undefined);
    if (given === null)
      findings.push(warn('proxy', `${variable} is ignored: it is not the address of an HTTP proxy`, proxyFormRemedy));
    variables[variable] = given ?? before(variable);
  }
  if (!variables.HTTPS_PROXY && !variables.HTTP_PROXY) variables.NO_PROXY = '';
  const lines = proxyVariables.map((variable) => (variables[variable] ? `${variable}=${variables[variable]}\n` : ''));
  const isChanged = proxyVariables.some((variable) => variables[variable] !== before(variable));
  const notes = proxyVariables.flatMap((variable) => noteOf(variable, before(variable), variables[variable] ?? ''));
  return { variables, text: isChanged ? heading + lines.join('') : undefined, notes, findings };
}

/** Returns the value without any character that would end it in the file, or null if the value is unusable. */
function normalised(variable: ProxyVariable, value: string): string | null {
  if (variable === 'NO_PROXY')
    return noProxyEntriesOf(value)
      .filter((entry) => /^[\w*.:/[\]-]+$/.test(entry))
      .join(',');
  const proxy = parseProxy(value);
  return proxy && formatProxy(proxy);
}

function noteOf(variable: ProxyVariable, before: string, next: string): readonly string[] {
  if (next === '') return before === '' ? [] : [`The router no longer uses ${variable}.`];
  const proxy = parseProxy(next);
  const shown = variable === 'NO_PROXY' ? next : `${proxy?.origin}${proxy?.login ? ', with a login' : ''}`;
  const kept = ` It is stored; \`${variable}= quorate deploy router\` removes it.`;
  return [`The router uses ${variable}: ${shown}.${next === before ? kept : ''}`];
}
