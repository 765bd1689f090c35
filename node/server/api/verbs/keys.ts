/** Verbs about the key of this controller, and the registers of keys and hosts. */

import { QuorateError } from '../../../../messaging/wire/errors.js';
import { inWords } from '../../../workflows/index.js';
import type { LocalReplica } from '../../cluster/replica/local-replica.js';
import type { Context } from '../../context/index.js';
import { ControllerKey } from '../../fleet/enrolment/controller-key.js';
import type { KeyRegister } from '../../fleet/enrolment/register.js';
import type { ServerAudit } from '../../fleet/enrolment/server-audit.js';
import { serverTrials } from '../../fleet/enrolment/server-trials.js';
import type { ApiHandlers } from '../dispatch.js';
import type { Serving } from './serving.js';

export interface KeyDeps {
  readonly replica: Pick<LocalReplica, 'current' | 'handOver'>;
  readonly serverAudit: ServerAudit;
  readonly keyRegister: KeyRegister;
}

export function keyVerbs(context: Context, { operations }: Serving, deps: KeyDeps) {
  const controllerKey = new ControllerKey(context, deps.replica);
  return {
    'key.get': () => controllerKey.describe(),
    'key.create': () => controllerKey.create(),
    'key.switch': (params) => controllerKey.switchTo(params),
    'key.try': serverTrials(context),
    'key.list': (params) => deps.keyRegister.list(params),
    'key.record': ({ entries }, { from }) => {
      requireRegistrar(from, 'keys');
      return deps.keyRegister.record(entries);
    },
    'host.list': () => deps.keyRegister.listHosts(),
    'host.record': async (added, { from }) => {
      requireRegistrar(from, 'hosts');
      await deps.keyRegister.recordHosts(added);
      deps.serverAudit.repeat();
      return {};
    },
    'key.start': async (parameters, context) => inWords(await operations().start(parameters, context)),
    'key.report': async ({ id, report }, context) => inWords(await operations().reportKey(id, report, context)),
  } satisfies Partial<ApiHandlers>;
}

function requireRegistrar(from: string, register: 'keys' | 'hosts'): void {
  if (from !== 'registrar')
    throw new QuorateError('invalid-request', `only the registrar may change the register of ${register}`, {
      remedy: 'Run `quorate auth push` with the key folder, which delivers its records.',
    });
}
