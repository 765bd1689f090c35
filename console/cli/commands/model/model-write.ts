/** `quorate model create|update|edit|delete`: changes the entities of the model. */

import { entityIdSchema, entityNameSchema } from '../../../../messaging/wire/schemas/model.js';
import { createEntities, deleteEntity, editEntity, updateEntities } from '../../../change/flows/write.js';
import { anyText, integer, text } from '../../../formats/value-schemas.js';
import { replanning } from '../../../terminal/confirm.js';
import { clientSettings, fileSetting, requestIdSetting, setting, yesSetting } from '../../config/common.js';
import { repeated, type SettingTable } from '../../config/setting.js';
import { kindArgument, optionalKindArgument, optionalRefArgument, refArgument } from '../../flags/model.js';
import { messageSetting, noStagesSettings, overrideSetting, stageSettings, waitSettings } from '../../flags/rollout.js';
import { always, defineCommand, defineSessionCommand } from '../../framework/command.js';

const optionalKind = { ...optionalKindArgument, describe: 'Kind of entity; if omitted, the one in the file' };
const versionSetting = setting({
  flag: 'if-version',
  placeholder: 'N',
  describe: 'Only if the entity still has this version',
  schema: integer(1, Number.MAX_SAFE_INTEGER).optional(),
});
const inputSettings = {
  name: setting({
    flag: 'name',
    placeholder: 'NAME',
    describe: 'Name of the entity, unique in its kind',
    schema: text(entityNameSchema).optional(),
  }),
  tags: setting({
    flag: 'tag',
    placeholder: 'KEY=VALUE',
    repeatable: true,
    describe: 'Tag to set; KEY- removes it',
    schema: repeated(anyText),
  }),
  sets: setting({
    flag: 'set',
    keepsNewline: true,
    placeholder: 'KEY=VALUE',
    repeatable: true,
    describe:
      'Field of the spec to set, such as disabled=true, roleAttributes=[a,b] or data.listen=8443; the value is YAML, and null removes the field',
    schema: repeated(anyText),
  }),
  file: fileSetting({
    flag: 'file',
    alias: 'f',
    describe: 'Read entities from this YAML, JSON or CSV file, or folder; - is standard input',
  }),
} as const satisfies SettingTable;

const modelCreateCommand = defineCommand({
  path: ['model', 'create'],
  summary: 'Create an entity, from flags or from a file',
  changes: always,
  args: { kind: optionalKind },
  settings: {
    ...inputSettings,
    id: setting({
      flag: 'id',
      placeholder: 'ID',
      describe: 'Id of the entity',
      defaultText: 'one is made',
      schema: text(entityIdSchema).optional(),
    }),
    requestId: requestIdSetting,
    overridePolicy: overrideSetting,
    message: messageSetting,
    ...noStagesSettings,
    ...waitSettings,
    ...clientSettings,
    yes: yesSetting,
  },
  examples: {
    'From flags':
      "quorate model create service --name web --tag site=berlin --set terminatorStrategy=weighted --set 'roleAttributes=[public]'",
    'From a file, which may hold several documents': 'quorate model create -f services.yaml',
    'From standard input': 'echo \'{"kind":"identity","name":"alice"}\' | quorate model create -f -',
  },
  run: createEntities,
});

const modelUpdateCommand = defineCommand({
  path: ['model', 'update'],
  summary: 'Change an entity, from flags or from a file',
  description:
    'Changes only the given values: fields of the spec and tags are merged by key, and null removes a key. A `version` in the file makes it a compare-and-set, as --if-version does.',
  changes: always,
  args: {
    kind: optionalKind,
    ref: { ...optionalRefArgument, describe: 'Name or id of the entity; if omitted, the one in the file' },
  },
  settings: {
    ...inputSettings,
    version: versionSetting,
    requestId: requestIdSetting,
    ...stageSettings,
    ...waitSettings,
    ...clientSettings,
    yes: yesSetting,
  },
  examples: {
    'One field': 'quorate model update service web --set terminatorStrategy=random',
    'Rename it, and remove a tag': 'quorate model update service web --name shop --tag site-',
    'From a file': 'quorate model update -f web.yaml',
  },
  run: updateEntities,
});

const modelEditCommand = defineSessionCommand({
  path: ['model', 'edit'],
  summary: 'Change an entity in your editor',
  description:
    'Opens it in $VISUAL or $EDITOR. If somebody else changes the entity in the meantime, nothing is overwritten.',
  changes: always,
  args: { kind: kindArgument, ref: refArgument },
  settings: { requestId: requestIdSetting, ...stageSettings, ...waitSettings, ...clientSettings, yes: yesSetting },
  examples: { 'With nano': 'EDITOR=nano quorate model edit service web' },
  run: editEntity,
});

const modelDeleteCommand = defineSessionCommand({
  path: ['model', 'delete'],
  summary: 'Delete an entity',
  changes: always,
  args: { kind: kindArgument, ref: refArgument },
  settings: {
    yes: yesSetting,
    version: versionSetting,
    requestId: requestIdSetting,
    overridePolicy: overrideSetting,
    message: messageSetting,
    ...noStagesSettings,
    ...waitSettings,
    ...clientSettings,
  },
  examples: {
    'Asks for the name to be typed': 'quorate model delete service web',
    'In a script, only if nobody has changed it': 'quorate model delete service web --yes --if-version 3',
  },
  run: (context, given, session) => replanning(() => deleteEntity(context, given, session)),
});

export const modelWriteCommands = [modelCreateCommand, modelUpdateCommand, modelEditCommand, modelDeleteCommand];
