/**
 * Decides whether variables such as `NATS_CA` and `NATS_CREDS` are meant for the servers that `--nats` names. Without
 * `NATS_URL`, nothing says which servers they belong to, and scripts depend on both readings. The variables therefore
 * apply unless a login fails with them and succeeds without them.
 */
import { connect, toNatsOptions } from '../../../messaging/nats/connection.js';
import { natsFailureOf } from '../../../messaging/nats/failure.js';
import { connectionOptions } from '../../session/session.js';
import { connectionSettings } from './common.js';
import { resolveSettings, type Sources } from './resolve.js';

const loginMsMax = 2_000;

/** `own` has only Quorate's own settings, and `all` has the variables of the NATS tools as well. */
export async function withoutForeignVariables(own: Sources, all: Sources): Promise<Sources> {
  if ((await login(all)) !== 'failed' || (await login(own)) !== 'accepted') return all;
  return { ...own, ignored: [...(all.fallback?.values() ?? [])].map(({ source }) => source) };
}

/** A login that would be refused as insecure fails without a connection, so no secret is sent in the clear. */
async function login(sources: Sources): Promise<'accepted' | 'failed' | 'unknown'> {
  try {
    const options = connectionOptions(resolveSettings(connectionSettings, sources));
    const natsOptions = toNatsOptions({ ...options, name: 'quorate trial', connectTimeoutMs: loginMsMax });
    const connection = await connect({ ...natsOptions, reconnect: false });
    await connection.close();
    return 'accepted';
  } catch (error) {
    return natsFailureOf(error) === 'timeout' ? 'unknown' : 'failed';
  }
}
