/** Adds the environment variables of the NATS tools to a connection error, because they may be meant for other servers. */
import { toNatsOptions } from '../../../messaging/nats/connection.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { connectionOptions } from '../../session/session.js';
import { connectionSettings } from './common.js';
import { variablesAdviceOf } from './nats-tools.js';
import { resolveSettings, type Sources } from './resolve.js';

/** Returns any other error unchanged. */
export function withVariablesNamed(error: unknown, sources: Sources): unknown {
  const advice = variablesAdviceOf(sources);
  if (advice === undefined || !(error instanceof QuorateError) || !isOfConnection(error, sources)) return error;
  return Object.assign(error, { remedy: `${advice} ${error.remedy}`.trim() });
}

function isOfConnection({ code }: QuorateError, sources: Sources): boolean {
  if (code !== 'invalid-config') return code === 'nats-unreachable' || code === 'nats-refused' || code === 'insecure';
  // Errors in other settings and files have the same code, so test whether the connection settings are the cause.
  const options = () => toNatsOptions({ ...connectionOptions(resolveSettings(connectionSettings, sources)), name: '' });
  return tryOr(options, null) === null;
}
