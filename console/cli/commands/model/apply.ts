/** `quorate apply`, `diff` and `import`: change the model from files, or compare it with them. */

import * as z from 'zod';
import { identifierSchema } from '../../../../messaging/wire/identifiers.js';
import { applyFiles } from '../../../change/flows/apply.js';
import { diffFiles } from '../../../change/flows/diff.js';
import { importFiles } from '../../../change/flows/import.js';
import { anyText, path, text } from '../../../formats/value-schemas.js';
import { applySetTag } from '../../../model-files/key-tags.js';
import {
  clientSettings,
  dryRunSetting,
  setting,
  switchSetting,
  understoodSetting,
  yesSetting,
} from '../../config/common.js';
import { repeated, type SettingTable } from '../../config/setting.js';
import { kindSetting } from '../../flags/model.js';
import { messageSetting, noStagesSettings, stageSettings, waitSettings } from '../../flags/rollout.js';
import { always, argument, defineCommand } from '../../framework/command.js';

const inputSettings = {
  files: setting({
    flag: 'file',
    alias: 'f',
    placeholder: 'PATH',
    repeatable: true,
    completes: 'file',
    describe: 'A YAML, JSON or CSV file, or a folder with such files at any depth; - is standard input',
    schema: repeated(path),
  }),
  kind: kindSetting('Kind of the entities that do not name one'),
  set: setting({
    flag: 'applyset',
    placeholder: 'NAME',
    describe: `Name of the set that owns these entities; it is kept in their tag ${applySetTag}`,
    schema: text(identifierSchema).optional(),
  }),
  prune: switchSetting({
    flag: 'prune',
    describe: 'Delete the entities of that set that are no longer in the files',
  }),
  only: setting({
    flag: 'only',
    placeholder: 'TYPE,...',
    describe: "Leave out all but these config types, their configs, and the routers' references to them",
    schema: z.preprocess(
      (given) =>
        given === undefined
          ? given
          : String(given)
              .split(',')
              .map((each) => each.trim()),
      z.array(z.string().min(1)).optional(),
    ),
  }),
  allowEmpty: switchSetting({
    flag: 'allow-empty',
    describe: 'Accept files and folders without entities; with --prune, this can delete the whole set',
  }),
} as const satisfies SettingTable;

export const applyCommand = defineCommand({
  path: ['apply'],
  summary: 'Make the model match files: create, update and prune entities',
  description:
    'Checks all files, shows the plan field by field, and writes referenced entities first. A file describes the whole entity: a field that it lacks gets its default, and a tag that it lacks is removed. New data goes to the routers in stages, and the exit code is 0 only if the online routers run it. A second run changes nothing. The writes are not atomic: if they are interrupted, run the command again. One `quorate model undo` reverts the whole apply. It asks for confirmation only before it deletes.',
  changes: always,
  settings: {
    ...inputSettings,
    overwrite: switchSetting({
      flag: 'overwrite',
      describe: 'Update an entity even if it no longer has the `version` that its file names',
    }),
    dryRun: dryRunSetting(),
    yes: yesSetting,
    ...stageSettings,
    ...waitSettings,
    ...clientSettings,
  },
  examples: {
    'One router first, then a quarter, then all; undo the change if a stage fails': 'quorate apply -f fleet/',
    'Also delete what was removed from the folder': 'quorate apply -f fleet/ --applyset fleet --prune',
    'The job of one team, whatever the others have committed': 'quorate apply -f fleet/ --only dns.v1',
    'Begin with the lab, and watch each stage for longer': 'quorate apply -f fleet/ --stages site=lab,50% --bake 5m',
    'To all routers at once; undo the change if one rejects it':
      'quorate apply -f web-proxy.yaml --stages none --undo-on-reject',
  },
  run: applyFiles,
});

export const diffCommand = defineCommand({
  path: ['diff'],
  summary: 'Show where the model differs from files, as `apply` would change it',
  description:
    'Changes nothing. As with `kubectl diff`, the exit code is 0 if nothing differs, 1 if something differs, and 2 if the comparison failed. For a whole model (a snapshot, an export, or the saved model of a router), it also names the entities that the file lacks, and counts them as a difference.',
  settings: {
    ...inputSettings,
    routers: switchSetting({
      flag: 'routers',
      describe:
        'Also compare the files with what their routers run; exit code 0 only if all are current and not unhealthy',
    }),
    ...clientSettings,
  },
  examples: {
    'What would change?': 'quorate diff -f fleet/',
    'Is this commit everywhere?': 'quorate diff -f fleet/ --routers',
    'How does a backup differ?': 'quorate diff -f night.snapshot',
    'Include the entities that would be deleted': 'quorate diff -f fleet/ --applyset fleet --prune',
  },
  run: diffFiles,
});

export const importCommand = defineCommand({
  path: ['import'],
  summary:
    'Import entities from a snapshot, an export of Quorate or OpenZiti, a spreadsheet (CSV), or the saved model of a router',
  description:
    'First shows what will be imported, what exists already, and what is left out and why. Nothing that exists is overwritten. Entities from `quorate export` keep their ids, versions and times, and the result is verified. From `ziti ops export`, it imports identities, edge routers, services, policies, configs and config types. From a table (CSV), it imports the columns that the header names; --dry-run shows how each column was interpreted. The saved models of several routers are merged, and the newest position decides. If an import is interrupted, run it again to continue. Nothing is written unless the whole file is valid. Exit code 1 if the model refused something.',
  changes: always,
  args: {
    files: argument({
      placeholder: 'FILE',
      required: true,
      repeatable: true,
      completes: 'file',
      describe: 'A snapshot, JSON, YAML or CSV; - is standard input. Several saved models of routers may be given',
      schema: anyText.array(),
    }),
  },
  settings: {
    kind: kindSetting('Kind of all rows of a table that has no column `kind`'),
    dryRun: dryRunSetting(),
    yes: yesSetting,
    message: messageSetting,
    understood: understoodSetting(
      'NAME',
      'Give without-posture-checks to accept that policies from OpenZiti lose their posture checks; needed with --yes. Or give the name of the cluster to override its rollout policy',
    ),
    ...noStagesSettings,
    ...waitSettings,
    ...clientSettings,
  },
  examples: {
    'What would be imported from an OpenZiti controller': 'quorate import ziti.json --dry-run',
    'From one cluster to another': 'quorate export -f model.json && quorate import model.json --cluster two',
    'Routers from a spreadsheet': 'quorate import routers.csv --kind router --dry-run',
    'From the saved models of two routers': 'quorate import a/model.json b/model.json --dry-run',
    'In a script: what was left out': "quorate import ziti.yaml --yes --json | jq '.leftOut[]'",
  },
  run: importFiles,
});
