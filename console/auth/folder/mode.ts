/** The properties in which static keys and operator mode differ. For their operations, see `KeyManager`. */
import type { KeyMode } from '../../../messaging/nats/credentials/permissions.js';
import { type Deployment, isOperatorMode } from './deployment.js';

export interface Mode {
  readonly name: KeyMode;
  /** The method of `AuthStore` that locates a key file, and the connection option and the flag that take the file. */
  readonly keyFile: 'seedFile' | 'credsFile';
  readonly keyOption: 'nkeySeedFile' | 'credsFile';
  readonly keyFlag: string;
  /** Whether changes reach the NATS servers through a config file, which is often copied by hand. */
  readonly reloadsServers: boolean;
  /** Whether keys are signed, so that controllers can create their own keys and enrol routers. */
  readonly signsKeys: boolean;
}

const modes: Readonly<Record<KeyMode, Mode>> = {
  static: {
    name: 'static',
    keyFile: 'seedFile',
    keyOption: 'nkeySeedFile',
    keyFlag: 'nkey-seed-file',
    reloadsServers: true,
    signsKeys: false,
  },
  operator: {
    name: 'operator',
    keyFile: 'credsFile',
    keyOption: 'credsFile',
    keyFlag: 'creds-file',
    reloadsServers: false,
    signsKeys: true,
  },
};

export function modeOf({ deployment }: { readonly deployment: Deployment }): Mode {
  return modes[isOperatorMode(deployment) ? 'operator' : 'static'];
}
