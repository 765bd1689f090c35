/** One real agent with three programs, whose files are in a folder that every user can enter. */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { ExecutionContext } from 'ava';
import { outputText, startRuledSites } from './ruled-sites.js';

/** `web` has a folder, and `app` a file, where every user can read them. `vpn` has a private file, which has the secret. */
export async function startSite(t: ExecutionContext, changes: Readonly<Record<string, object>> = {}) {
  const sites = await startRuledSites(t, ['shop']);
  const etc = mkdtempSync('/tmp/quorate-inspect-');
  t.teardown(() => rmSync(etc, { recursive: true }));
  chmodSync(etc, 0o755);
  const at = (name: string) => path.join(etc, name);
  mkdirSync(at('web.d'));
  writeFileSync(at('token'), 'Xq7hunter2Zk9\n', { mode: 0o600 });
  const common = { reload: 'true', health: 'true', healthDelay: '0s', healthInterval: '300ms', probation: '0s' };
  const local = {
    web: { ...common, folder: at('web.d'), field: 'files', ...changes['web'] },
    app: { ...common, file: at('app.conf'), field: 'text', ...changes['app'] },
    vpn: {
      ...common,
      file: at('vpn.conf'),
      mode: '0600',
      render: `echo rendering >&2; echo "psk $(cat ${at('token')})"`,
      check: 'cat "$QUORATE_FILE"',
      checkPaths: 'copies',
    },
  };
  await sites.start('shop', { local, signers: null });
  const data = {
    web: { files: { 'a.conf': 'listen 80\n' } },
    app: { text: 'port 1\npassword = first-word9\n' },
    vpn: {},
  };
  for (const [id, value] of Object.entries(data)) {
    await sites.cluster.api.request('model.create', { kind: 'configType', id, name: id, spec: { schema: {} } });
    await sites.cluster.api.request('model.create', { kind: 'config', id, name: id, spec: { type: id, data: value } });
  }
  await sites.cluster.api.request('model.create', {
    kind: 'router',
    id: 'shop',
    name: 'shop',
    spec: { configs: Object.keys(data) },
  });
  const inspect = async (...flags: readonly string[]) => {
    const result = await sites.quorate('routers', 'inspect', 'shop', ...flags);
    t.is(result.code, 0, outputText(result));
    return result.stdout;
  };
  await sites.until(
    'the files',
    () =>
      sites
        .agentOf('shop')
        ?.logs()
        .match(/and reloaded/g)?.length === 3,
  );
  return { ...sites, etc: at, inspect };
}
