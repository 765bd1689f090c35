/** After each edit that the manual allows on a site, `deploy router` keeps the edit, and the site keeps taking changes. */
import test from 'ava';
import { scenario } from '../../support/shared-setup.js';
import { eventually } from '../../support/wait.js';
import { type Machine, Machines, machinesRefused } from '../hosts/machines.js';

const refused = machinesRefused('systemd');
const step = scenario(refused === null ? test.serial : (title, run) => test.serial.skip(`${title} (${refused})`, run));
const [config, data] = ['/etc/quorate/router.yaml', '/var/lib/quorate-router'];
const creds = `${data}/router.creds`;
let machines: Machines | undefined;
let host: Machine;
let changes = 0;

const deploy = (flags = '') => host.succeed(`quorate deploy router ${flags} 2>&1`);

async function takesChange(): Promise<void> {
  changes += 1;
  await host.succeed(`quorate model update config motd --set data.text=v${changes} --wait`);
  await host.sees('cat /srv/app/motd', new RegExp(`^v${changes}$`));
}

test.after.always(() => machines?.end());

step('a router without a rule says so, and so does a change of its config', async (t) => {
  t.timeout(600_000);
  machines = await Machines.create();
  host = await machines.at('10.0.0.7');
  await host.succeed(`set -e
    useradd --system app; install -d -o app /srv/app
    echo 'router: { apply: { text.v1: { file: /srv/app/motd, field: text, reload: "true" } } }' >agent.yaml
    echo '[{ kind: configType, name: text.v1, spec: { schema: { type: object } } },
      { kind: config, name: motd, spec: { type: text.v1, data: { text: one } } },
      { kind: router, name: site, spec: { configs: [motd] } }]' >fleet.yaml
    quorate deploy plan --cluster production --hosts 10.0.0.7
    quorate deploy install quorate-auth/bundles/ctrl1.bundle`);
  await eventually(() => host.succeed('quorate apply -f fleet.yaml'), { what: 'a cluster', timeoutMs: 60_000 });
  const token = await eventually(() => host.succeed('quorate auth enrol router site --scope own'), {
    what: 'a token',
    timeoutMs: 60_000,
  });
  t.regex(await deploy(`--token ${token}`), /will configure no program/);
  t.regex(
    await host.succeed('quorate model update config motd --set data.text=two --wait 2>&1'),
    /no handler reports on the configs of site/,
  );
  t.notRegex(await deploy('--agent agent.yaml'), /no program|kept/);
  await takesChange();
});

step('a user that the unit has gained since its start causes a restart', async (t) => {
  t.timeout(600_000);
  await host.succeed(
    `printf '[Service]\\nUser=nobody\\n' >/etc/systemd/system/quorate-router.service.d/override.conf; systemctl daemon-reload`,
  );
  const output = await deploy();
  t.regex(output, /restart quorate-router/);
  t.notRegex(output, /changes it to/);
  t.is(await host.succeed('stat -c %U /proc/$(systemctl show --value -p MainPID quorate-router)'), 'nobody');
});

const edits: Readonly<Record<string, readonly [edit: string, proof: string, kept: RegExp]>> = {
  'another user': [
    `printf '[Service]\\nUser=app\\nGroup=app\\n' >/etc/systemd/system/quorate-router.service.d/override.conf
    systemctl daemon-reload; systemctl restart quorate-router`,
    `stat -c %U ${data} ${creds}`,
    /^app\napp$/,
  ],
  'private settings': [`chgrp app ${config}; chmod 640 ${config}`, `stat -c '%a %G' ${config}`, /^640 app$/],
  'a key behind a link': [
    `install -d -o app /srv/keys; mv ${creds} /srv/keys; ln -s /srv/keys/router.creds ${creds}`,
    `stat -c '%U %F' ${creds}`,
    /^root symbolic link$/,
  ],
  'a key that the group reads': [
    `chown root:app ${creds}; chmod 640 ${creds}`,
    `stat -Lc '%a %U:%G' ${creds}`,
    /^640 root:app$/,
  ],
  'a link that an earlier release gave to the service': [
    `chown -h app ${creds}`,
    `runuser -u app -- test -r ${creds} && echo yes`,
    /yes/,
  ],
};

for (const [title, [edit, proof, kept]] of Object.entries(edits))
  step(`an installation and a rotation keep ${title}`, async (t) => {
    t.timeout(600_000);
    await host.succeed(edit);
    t.notRegex(await deploy(), /protect|give/);
    await host.succeed(`quorate router rotate --config ${config}`);
    t.regex(await host.succeed(proof), kept);
    await host.succeed('systemctl reset-failed; systemctl restart quorate-router');
    await takesChange();
  });

step('files that root has taken are named by `check nats`, and their return is listed', async (t) => {
  t.timeout(600_000);
  const check = async () => (await host.run(`quorate check nats --config ${config}`)).stdout;
  t.notRegex(await check(), /cannot read/);
  await host.succeed(`chown -R root:root ${data}`);
  t.regex(await check(), /runs as app, who cannot read\s+\S+router\.creds/);
  t.regex(await deploy('--dry-run'), /would give \d+ files and folders in \S+ to app/);
  t.is(await host.succeed(`stat -c %U ${data}`), 'root');
  t.regex(await deploy(), /give \d+ files and folders/);
  t.regex(await deploy(), /Nothing needs to change/);
  await takesChange();
});

step('`check nats` reads a file as systemd lets the unit read it', async (t) => {
  t.timeout(600_000);
  const dropIn = '/etc/systemd/system/quorate-router.service.d/zz-test.conf';
  const uid = await host.succeed('id -u app');
  await host.succeed(`groupadd certs; usermod -aG certs app; cp -p ${config} /root/router.yaml; mkdir -p /home/keys`);
  const grouped = '-o root -g certs -m 640';
  for (const [settings, file, access, expected] of [
    ['', '/srv/a.creds', grouped, /^$/],
    [`User=${uid}`, '/srv/a.creds', grouped, /^$/],
    ['User=65534', '/srv/a.creds', grouped, /runs as 65534, who cannot read/],
    ['ProtectHome=yes', '/home/keys/a.creds', '-m 644', /ProtectHome=yes hides/],
    ['ProtectHome=yes\\nUser=root', '/home/keys/a.creds', '-m 644', /ProtectHome=yes hides/],
    ['ProtectHome=tmpfs\\nBindReadOnlyPaths=/home/keys', '/home/keys/a.creds', '-m 644', /^$/],
    ['DynamicUser=yes\\nUser=passing', '/srv/a.creds', grouped, /cannot read.*SupplementaryGroups=/],
    ['DynamicUser=yes\\nUser=passing\\nSupplementaryGroups=certs', '/srv/a.creds', grouped, /^$/],
  ] as const) {
    await host.succeed(`printf '[Service]\\n${settings}\\n' >${dropIn}; systemctl daemon-reload
      install ${access} ${creds} ${file}; cp /root/router.yaml ${config}; echo '# ${file}' >>${config}`);
    const { stdout } = await host.run(`quorate check nats --config ${config} --creds-file ${file} --json`);
    const findings: readonly { check: string }[] = JSON.parse(stdout).findings;
    const said = findings.flatMap((each) => (each.check === 'unit-files' ? JSON.stringify(each) : []));
    t.regex(said.join(), expected, settings);
  }
  await host.succeed(`rm ${dropIn}; systemctl daemon-reload; cp /root/router.yaml ${config}`);
});

step('--agent keeps a copy of a rule that was added by hand', async (t) => {
  t.timeout(600_000);
  await host.succeed(`sed -i 's|^  apply:$|&\\n    own.v1: { file: /srv/app/own, reload: "true" }|' ${config}`);
  await deploy();
  t.regex(
    await deploy('--agent agent.yaml'),
    /removes the rule own\.v1; the earlier file is\s+\S+router\.yaml\.kept-1/,
  );
  t.is(await host.succeed(`grep -l own.v1 ${config}*; stat -c %a ${config}*`), `${config}.kept-1\n640\n640`);
  await takesChange();
});
