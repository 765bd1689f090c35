/** Reads the settings in a unit's environment from a stand-in for systemctl. */
import { writeFileSync } from 'node:fs';
import test from 'ava';
import { controllerEnvironment } from '../../../console/deploy/host/system.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

test("the controller's variables come from the manager, the unit and its files, and not from the caller", async (t) => {
  const here = temporaryDirectory('unit');
  const files = {
    systemctl: `#!/bin/sh\nfor last; do :; done; cat "${here}/$last"`,
    'show-environment': 'QUORATE_A=manager\nQUORATE_B=manager\n',
    Environment: 'NODE_OPTIONS=x "QUORATE_B=a \\"b\\" \\$c=d" QUORATE_C=unit QUORATE_UNSET=1\n',
    EnvironmentFiles: `${here}/missing (ignore_errors=yes)\n${here}/*.env (ignore_errors=no)\n`,
    UnsetEnvironment: 'QUORATE_UNSET\n',
    'one.env': '#QUORATE_A=comment\n QUORATE_C = "2 s"\r\nQUORATE_D=a,\\\nb \nNATS_E=\'$(false)\'\n',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(`${here}/${name}`, text, { mode: 0o700 });
  Object.assign(process.env, { PATH: `${here}:${process.env['PATH']}`, QUORATE_CALLER: '1' });
  const { PATH: _path, ...settings } = controllerEnvironment();
  t.deepEqual(settings, {
    QUORATE_A: 'manager',
    QUORATE_B: 'a "b" $c=d',
    QUORATE_C: '2 s',
    QUORATE_D: 'a,b',
    NATS_E: '$(false)',
  });
});
